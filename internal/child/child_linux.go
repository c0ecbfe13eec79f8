package child

import "syscall"

// attributes makes the kernel kill a child when the thread that started it ends. A process group of its own keeps Ctrl-C in
// the terminal from the child, so that this program can stop its children in order.
func attributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
}

func killGroup(pid int) { _ = syscall.Kill(-pid, syscall.SIGKILL) } // fails only if the group has ended already
