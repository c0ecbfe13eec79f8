package backup

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
)

// Encrypt verifies the archive that r provides, and writes it to w, encrypted if there are recipients. No plaintext reaches a disk,
// and what w gets can be decrypted only if the archive was whole. The digest is that of the bytes written to w.
func Encrypt(ctx context.Context, w io.Writer, r io.Reader, to encryption.Recipients) (held format.Contents, digest string, err error) {
	sum := sha256.New()
	buffer := bufio.NewWriterSize(io.MultiWriter(w, sum), 1<<20)
	sealed, err := to.Encrypt(buffer)
	if err != nil {
		return held, "", err
	}
	if held, err = format.ReadArchive(ctx, io.TeeReader(r, sealed), nil); err != nil {
		return held, "", err
	}
	err = errors.Join(sealed.Close(), buffer.Flush())
	return held, shortDigest(sum), err
}

func shortDigest(sum hash.Hash) string { return hex.EncodeToString(sum.Sum(nil)[:8]) }

// CheckDigest returns an error unless r provides the bytes for which Encrypt has returned the digest.
func CheckDigest(r io.Reader, digest string) error {
	sum := sha256.New()
	if _, err := io.Copy(sum, r); err != nil {
		return err
	}
	if shortDigest(sum) != digest {
		return fmt.Errorf("%w: the file differs from what was written", snapshot.ErrDamaged)
	}
	return nil
}

// encrypting returns a SaveFunc that encrypts what another one writes, and stores the digest.
func encrypting(save SaveFunc, to encryption.Recipients, digest *string) SaveFunc {
	return func(ctx context.Context, w io.Writer) (at session.Index, err error) {
		plain, pipe := io.Pipe()
		saved := make(chan error, 1)
		go func() {
			var err error
			at, err = save(ctx, pipe)
			pipe.CloseWithError(err)
			saved <- err
		}()
		_, *digest, err = Encrypt(ctx, w, plain, to)
		plain.CloseWithError(err)
		err = cmp.Or(<-saved, err)
		return at, err
	}
}

// DescribeEncrypted says what anyone without the key knows about an encrypted archive: what its name says, and whether the file is unchanged.
// The error is the contents' Fault.
func DescribeEncrypted(name string, file io.Reader, size int64) (_ operator.ArchiveContents, digest string, err error) {
	parts := scheduledPattern.FindStringSubmatch(name)
	if parts == nil {
		err = errors.New("the name isn't that of a stored backup")
		return operator.ArchiveContents{Encrypted: true, Fault: err.Error()}, "", err
	}
	index, _ := strconv.ParseUint(parts[2], 10, 64)
	at, _ := time.Parse(scheduleTime, parts[3])
	contents := operator.ArchiveContents{Whole: true, Encrypted: true, Cluster: parts[1], Index: index, At: at.Format(time.RFC3339), Bytes: size}
	if err = CheckDigest(file, parts[4]); err != nil {
		contents.Whole, contents.Fault = false, err.Error()
	}
	return contents, parts[4], err
}
