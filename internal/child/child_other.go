//go:build !linux

package child

import "syscall"

// attributes returns nil, because only Linux can kill a child with its parent. Children outlive this program if it is killed
// with SIGKILL.
func attributes() *syscall.SysProcAttr { return nil }

// killGroup does nothing, because the child has no process group of its own.
func killGroup(int) {}
