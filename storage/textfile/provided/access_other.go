//go:build !unix

package provided

// CloseCommand returns "", because on this system the mode does not show which users can open a file.
func CloseCommand(string) string { return "" }

// CheckDrive returns nil, because each drive of this system can lock and map files.
func CheckDrive(string) error { return nil }

// InContainer returns false, because containers run on Linux.
func InContainer() bool { return false }

func isUnlinked(string) bool { return false }
