//go:build !unix

package datadir

// mountOf does not know the disks of this system, and treats all files as if they were on one.
func mountOf(string, string) (mount string, apart bool, err error) { return "/", false, nil }
