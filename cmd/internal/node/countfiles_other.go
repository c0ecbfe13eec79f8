//go:build !unix

package node

func countFiles() (open, limit uint64) { return 0, 0 }
