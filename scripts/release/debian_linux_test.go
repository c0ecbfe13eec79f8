package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

// throwaway is a copy of this system's files, in which a test can install packages. All changes are in memory and are lost
// when the test ends.
type throwaway struct{ process, root string }

func newThrowaway(t *testing.T) throwaway {
	t.Helper()
	dir := t.TempDir()
	const mount = `set -e
		mount -t tmpfs tmpfs "$0"
		mkdir "$0/new" "$0/work" "$0/root"
		mount -t overlay overlay -o "lowerdir=/,upperdir=$0/new,workdir=$0/work" "$0/root"
		mount -t tmpfs tmpfs "$0/root/run"
		mount -t proc proc "$0/root/proc"
		mount --rbind /dev "$0/root/dev"
		rm -f "$0/root/var/lib/man-db/auto-update" # otherwise each dpkg indexes all manual pages
		echo mounted
		exec cat`
	cmd := exec.Command("unshare", "--mount", "--propagation=private", "sh", "-c", mount, dir)
	cmd.Stderr = os.Stderr
	endWithTests(cmd)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stdin.Close()
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
	})
	said := make([]byte, len("mounted\n"))
	if _, err := stdout.Read(said); err != nil || string(said) != "mounted\n" {
		t.Fatalf("%q, %v", said, err)
	}
	return throwaway{process: strconv.Itoa(cmd.Process.Pid), root: filepath.Join(dir, "root")}
}

func (r throwaway) command(args ...string) *exec.Cmd {
	cmd := exec.Command("nsenter", append([]string{"--mount", "--target", r.process, "chroot", r.root}, args...)...)
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive", "LC_ALL=C"}
	return cmd
}

func TestDebian_RunsNodeAndKeepsData(t *testing.T) {
	path := result(t, "holdfast_*_"+runtime.GOARCH+".deb")
	needRoot(t)
	system := newThrowaway(t)
	shell := func(script string, args ...string) string {
		t.Helper()
		return run(t, system.command(append([]string{"sh", "-ec", script, "sh"}, args...)...))
	}
	name := "/root/" + filepath.Base(path)
	copied := system.command("sh", "-c", `cat >"$0"`, name)
	content, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer content.Close()
	copied.Stdin = content
	run(t, copied)

	if said := shell(`dpkg --install "$1"`, name); !strings.Contains(said, "edit /etc/holdfast/holdfast.env") {
		t.Errorf("the installation does not say how to go on:\n%s", said)
	}
	if got := shell("stat -c '%U %a' /etc/holdfast /etc/holdfast/holdfast.env"); got != "holdfast 700\nroot 640\n" {
		t.Errorf("settings: %s", got)
	}
	shell("systemd-analyze verify holdfast.service; man --local-file /usr/share/man/man1/holdfast.1.gz >/dev/null")
	checkVersion(t, system.command("holdfast", "version", "-o", "json"))

	// systemd does not run in this test. Start the node as it would: as the user "holdfast", and with the settings in
	// holdfast.env.
	shell("install -d -o holdfast -g holdfast -m 0700 /var/lib/holdfast")
	serves(t, place{data: "/var/lib/holdfast", keys: "/etc/holdfast", command: func(args ...string) *exec.Cmd {
		const start = `set -a; . /etc/holdfast/holdfast.env; unset HOLDFAST_ADVERTISE_ADDR HOLDFAST_JOIN
			exec setpriv --reuid=holdfast --regid=holdfast --clear-groups holdfast "$@"`
		return system.command(append([]string{"sh", "-ec", start, "sh"}, args...)...)
	}})

	shell(`echo HOLDFAST_ZONE=mine >>/etc/holdfast/holdfast.env; dpkg --install "$1"; grep -q ZONE=mine /etc/holdfast/holdfast.env`, name)
	for _, how := range []string{"--remove", "--purge"} {
		shell("dpkg " + how + " holdfast; test ! -e /usr/bin/holdfast; test -s /etc/holdfast/cluster.key; test -e /var/lib/holdfast/n1; id holdfast")
	}
	shell(`dpkg --install "$1"; dpkg --remove holdfast; rm -r /etc/holdfast; dpkg --install "$1"; holdfast version`, name)
}
