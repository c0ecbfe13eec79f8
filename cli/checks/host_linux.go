package checks

import (
	"cmp"
	"os"
	"os/user"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// OwnerOf returns the id of the user who owns a file, or that of this process if there is no file.
func OwnerOf(path string) (uid int) {
	var stat unix.Stat_t
	if unix.Stat(path, &stat) != nil {
		return os.Geteuid()
	}
	return int(stat.Uid)
}

// actAs gives this process the rights of another user, for good.
func actAs(account *user.User) error {
	uid, badUser := strconv.Atoi(account.Uid)
	gid, badGroup := strconv.Atoi(account.Gid)
	if err := cmp.Or(badUser, badGroup); err != nil {
		return err
	}
	groups := []int{gid}
	ids, _ := account.GroupIds() // a user without a name has no other groups
	for _, id := range ids {
		if group, err := strconv.Atoi(id); err == nil {
			groups = append(groups, group)
		}
	}
	return cmp.Or(syscall.Setgroups(groups), syscall.Setgid(gid), syscall.Setuid(uid))
}

// What a user may do with a file or folder.
const (
	mayEnter = unix.X_OK
	mayWrite = unix.W_OK
	mayRead  = unix.R_OK
)

// access returns an error if the user of this process may not use a file in the given ways.
func access(path string, use uint32) error { return unix.Access(path, use) }
