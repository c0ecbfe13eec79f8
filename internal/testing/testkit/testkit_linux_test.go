package testkit

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestDeadAddr_RefusesConnectionsAndListeners(t *testing.T) {
	addr := DeadAddr(t)
	if _, err := net.Dial("tcp", addr); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("connecting: got %v", err)
	}
	if _, err := net.Listen("tcp", addr); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("listening: got %v", err)
	}
}
