package admin

import (
	"bytes"
	"context"

	"github.com/holdfastdb/holdfast/fsm/format"
)

const (
	EraseBatch          = eraseBatch
	RestoreChunkBytes   = restoreChunkBytes
	RestoreRetryTimeout = restoreRetryTimeout
)

var RetryUnavailable = retryUnavailable

// Chunks splits an archive into the chunks that a restore proposes.
func Chunks(archive []byte, size uint64) (chunks [][][]byte, err error) {
	cut := chunker{
		size: size, sessions: true, afterSessions: func() error { return nil },
		send: func(pairs [][]byte) error { chunks = append(chunks, pairs); return nil },
	}
	if _, err = format.ReadArchive(context.Background(), bytes.NewReader(archive), cut.add); err == nil {
		err = cut.flush()
	}
	return chunks, err
}
