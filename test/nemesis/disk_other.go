//go:build !linux

package nemesis

import "errors"

// limitFiles needs prlimit, which only Linux has.
func limitFiles(int, bool) error { return errors.ErrUnsupported }
