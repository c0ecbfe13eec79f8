package output

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
)

// Console is where a command prints its result (Out) and its messages (Err).
type Console struct{ Out, Err io.Writer }

// ErrNotConfirmed is returned by Confirm unless the operator answers yes.
var ErrNotConfirmed = errors.New("nothing was changed")

// Interactive reports whether there is somebody who can answer a question.
func (c Console) Interactive() bool { return IsTerminal(os.Stdin) && IsTerminal(c.Err) }

// Confirm asks the operator a question. Without a terminal it returns an error that names --yes.
func (c Console) Confirm(ctx context.Context, question string) error {
	if !c.Interactive() {
		return fmt.Errorf("%w: there is no terminal to ask for confirmation; add --yes", ErrNotConfirmed)
	}
	fmt.Fprint(c.Err, question)
	return readConfirmation(ctx, os.Stdin)
}

// readConfirmation returns ErrNotConfirmed unless the next line is "yes". It stops waiting for the line when the context ends.
func readConfirmation(ctx context.Context, in io.Reader) error {
	lines := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(in).ReadString('\n') // without a whole line, the response is no
		lines <- line
	}()
	select {
	case line := <-lines:
		if line == "yes\n" {
			return nil
		}
	case <-ctx.Done():
	}
	return ErrNotConfirmed
}

// WrapOff and WrapOn control whether a terminal continues long lines on the next one (DEC auto-wrap mode).
const (
	WrapOff = "\x1b[?7l"
	WrapOn  = "\x1b[?7h"
)

// SayIfNone prints a last line for a command that has found nothing. It goes to Err, because scripts count the lines on Out.
func (c Console) SayIfNone(found int, text string) {
	if found == 0 {
		fmt.Fprintln(c.Err, text)
	}
}
