package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"
)

const (
	// folderTimeout is how long a step may take. A NAS needs some seconds to wake up its disks.
	folderTimeout = 30 * time.Second
	// folderGrace is how long a step may go on after its context has ended, to leave the folder tidy.
	folderGrace = time.Second
	// folderSteps is how many steps run at the same time: those of one writer, of maxArchiveReads readers, and a list.
	folderSteps = maxArchiveReads + 2
	// slowestDrive is how many bytes per second a drive must store at least.
	slowestDrive = 1 << 20
)

// folder is the directory for archives. It may be on a network drive whose server is down, where each system call hangs until
// the server is back. So every access is a step that runs in a goroutine of its own, and nobody waits for it forever. A
// step that hangs keeps its slot in steps: otherwise each attempt would occupy another thread.
type folder struct {
	path  string
	steps chan struct{}
}

func newFolder(path string) folder { return folder{path, make(chan struct{}, folderSteps)} }

// try runs a step. After an error, the step may still be running: it must not write to variables of its caller.
func try[T any](ctx context.Context, f folder, timeout time.Duration, step func() (T, error)) (result T, err error) {
	waiting, giveUp := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer giveUp()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(folderGrace, giveUp) })()
	silent := func() error {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return fmt.Errorf("%s does not respond: check the network drive and its server", f.path)
	}
	select {
	case f.steps <- struct{}{}:
	case <-waiting.Done():
		return result, silent()
	}
	type outcome struct {
		result T
		err    error
	}
	done := make(chan outcome, 1)
	go func() {
		defer func() { <-f.steps }()
		result, err := step()
		done <- outcome{result, err}
	}()
	select {
	case o := <-done:
		return o.result, o.err
	case <-waiting.Done():
		return result, silent()
	}
}

// do runs a step without a result.
func (f folder) do(ctx context.Context, timeout time.Duration, step func() error) error {
	_, err := try(ctx, f, timeout, func() (struct{}, error) { return struct{}{}, step() })
	return err
}

// folderFile reads or writes a file of the folder, each time in one step.
type folderFile struct {
	ctx    context.Context
	folder folder
	from   io.Reader
	to     io.Writer
}

func (f folderFile) Read(p []byte) (int, error) {
	part, err := try(f.ctx, f.folder, folderTimeout, func() ([]byte, error) {
		part := make([]byte, len(p))
		n, err := f.from.Read(part)
		return part[:n], err
	})
	return copy(p, part), err
}

func (f folderFile) Write(p []byte) (int, error) {
	part := bytes.Clone(p) // the caller uses p again after an error
	return try(f.ctx, f.folder, folderTimeout, func() (int, error) { return f.to.Write(part) })
}
