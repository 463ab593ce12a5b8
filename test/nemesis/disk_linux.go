package nemesis

import "golang.org/x/sys/unix"

// limitFiles lowers the limit of a process for the size of files to 0, or raises it again. Writes
// then fail with EFBIG, which a node treats like a full disk. That needs no privilege.
func limitFiles(pid int, full bool) error {
	var limit unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_FSIZE, nil, &limit); err != nil {
		return err
	}
	if limit.Cur = limit.Max; full {
		limit.Cur = 0
	}
	return unix.Prlimit(pid, unix.RLIMIT_FSIZE, &limit, nil)
}
