package redis

import (
	"context"

	"github.com/holdfastdb/holdfast/session"
)

// Store reads and changes the values of the cluster. Its errors are those of package session.
//
// A method does not keep or modify the slices in its arguments after it has returned. Nobody modifies the data that it
// returns.
type Store interface {
	ReadValues(context.Context, session.ReadValues) (session.ValuesRead, error)
	ChangeValues(context.Context, session.ChangeValues) ([]session.ValueResult, error)
	ScanValues(context.Context, session.ScanValues) (session.ValuesScanned, error)
	// FlushValues deletes all values of a namespace at once.
	FlushValues(ctx context.Context, namespace string) error
	// CountValues returns the number of values in a namespace.
	CountValues(ctx context.Context, namespace string) (uint64, error)
}

// Credentials returns the grant that belongs to a password, or false if the password is wrong.
type Credentials func(password string) (Grant, bool)

// Grant is what a password permits.
type Grant struct {
	Namespaces []string // database N is the Nth of them, from 0 on
	NoFlush    bool     // FLUSHDB and FLUSHALL are rejected
	// Credential is checked before every command. The store checks it again after waiting.
	Credential *session.Credential
	// NoteUse is called for every command, so it must be fast. It may be nil.
	NoteUse func()
}

func (g *Grant) revoked() bool { return g.Credential.Recheck() != nil }
