//go:build race

package nemesis

// raced reports whether the nodes are built with the race detector and checked arenas. Times have
// no meaning then.
const raced = true
