//go:build !linux

package main

import "log"

func main() { log.Fatal("trivial runs on Linux only") }
