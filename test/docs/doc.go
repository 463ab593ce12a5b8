// Package docs runs the commands of README.md and docs as they are written there.
//
// Each page gets a machine of its own (machine.sh): namespaces with the addresses of the examples, and
// a layer over the file system that ends with the test. That needs Linux and root. The script of the
// page in pages starts the servers that its text assumes, goes through its commands in order
// (reader.sh), and checks what they have done. A command that no script reaches fails the test.
package docs
