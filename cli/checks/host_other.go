//go:build !linux

package checks

import (
	"errors"
	"os"
	"os/user"
)

// errNotKnownHere is returned for values that this operating system does not provide.
var errNotKnownHere = errors.New("not known on this system")

// OwnerOf returns the id of this process's user, because the owners of files aren't known here.
func OwnerOf(string) int { return os.Geteuid() }

func actAs(*user.User) error { return errNotKnownHere }

const mayEnter, mayWrite, mayRead = 1, 2, 4

func access(string, uint32) error { return nil }
