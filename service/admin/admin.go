// Package admin has what operators do to the stored state: the audit trail, API keys, shared documents, logging everyone out,
// erasing a person, and backups.
//
// It doesn't know who may do these things. Its callers check the role, and service.Core checks that the credential is still good.
package admin

import (
	"context"

	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// Config holds the services that Admin calls, and its settings for restores.
type Config struct {
	Sessions Sessions
	Items    Items
	Events   Events
	Keys     Keys
	// ArchiveKeys is like service.Config.SealKeys, its default, but includes former keys, which may only open archives.
	ArchiveKeys func() ([][]byte, error)
	// RestoreDocument returns the value with which an archived document is restored if the cluster lacks it. It may be nil.
	RestoreDocument func(name string, value []byte) ([]byte, error)
}

// Sessions logs users out.
type Sessions interface {
	RevokeUser(context.Context, session.RevokeUser) (session.Outcome, error)
}

// Items has the items and Redis values.
type Items interface {
	CountItems(ctx context.Context, namespace, owner string) (uint64, error)
	DeleteItems(context.Context, session.DeleteItems) (session.Outcome, error)
	DeletesFinally() bool
	NoteEmptied(index uint64)
}

// Events reads events and histories.
type Events interface {
	Event(session.EventID) (*session.Event, error)
	History(context.Context, session.ListHistory) (session.HistoryPage, error)
}

// Keys has the key that hides the keys of Redis values.
type Keys interface {
	Blinder() (*session.Blinder, error)
	EnsureBlinder(context.Context, *session.BlindingKey) (*session.Blinder, error)
}

// Admin is the service. Any goroutine may call its methods.
type Admin struct {
	core service.Core
	cfg  Config
}

// New returns the service.
func New(core service.Core, cfg Config) *Admin { return &Admin{core: core, cfg: cfg} }
