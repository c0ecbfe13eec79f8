//go:build !race

package storage

import "sync"

type tableLock = sync.RWMutex
