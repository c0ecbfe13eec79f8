//go:build !race

package storage

import "sync"

// tableLock is a plain lock, except in builds with -race: see lock_race.go.
type tableLock = sync.RWMutex
