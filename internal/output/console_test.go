package output

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
)

func TestConfirmation_AcceptsOnlyYes(t *testing.T) {
	for response, want := range map[string]error{"yes\n": nil, "y\n": ErrNotConfirmed, "yes": ErrNotConfirmed} {
		if err := readConfirmation(t.Context(), strings.NewReader(response)); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", response, err, want)
		}
	}
}

func TestConfirmation_InterruptCancelsPrompt(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	terminal, keyboard := io.Pipe()
	defer keyboard.Close()
	if err := readConfirmation(interrupted, terminal); !errors.Is(err, ErrNotConfirmed) {
		t.Errorf("got %v", err)
	}
}
