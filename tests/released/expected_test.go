package released

import (
	"archive/tar"
	"compress/bzip2"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// expected describes the content of a release's data.
type expected struct {
	Made    time.Time          `json:"made"`
	Cluster string             `json:"cluster"`
	Level   uint16             `json:"feature_level"` // may be omitted if it is at most format.BaseLevel
	Hashes  map[uint64]string  `json:"state_hashes"`  // by log index; `holdfast cluster status --wide` shows INDEX:HASH
	Live    map[string]live    `json:"live"`
	Dead    map[string]string  `json:"dead"`  // tokens of dead sessions
	Items   map[string]*string `json:"items"` // values in hexadecimal; null if the item does not exist
	Events  []event            `json:"events"`
	Stats   stats              `json:"stats"`
	// These are the numbers in the archive, if they differ from Stats. An archive omits what a pending FLUSHDB or revoke-all
	// has yet to remove.
	ArchivedItems    uint64 `json:"archived_items"`
	ArchivedSessions uint64 `json:"archived_sessions"`
	ArchivedUsers    uint64 `json:"archived_users"`
}

type live struct {
	Token   string `json:"token"`
	Session found  `json:"session"`
}

type found struct {
	ID                string          `json:"id"`
	UserID            string          `json:"user_id"`
	TenantID          string          `json:"tenant_id"`
	Data              json.RawMessage `json:"data"`
	CreatedAt         time.Time       `json:"created_at"`
	AbsoluteExpiresAt time.Time       `json:"absolute_expires_at"`
	Auth              login           `json:"auth"`
	Label             string          `json:"label"`
}

type login struct {
	Issuer  string `json:"issuer"`
	Subject string `json:"subject"`
	Method  string `json:"method"`
}

type event struct {
	ID        string `json:"id"`
	Type      string `json:"type"`
	UserID    string `json:"user_id"`
	SessionID string `json:"session_id"`
	Reason    string `json:"reason"`
}

type stats struct {
	Sessions uint64 `json:"sessions"`
	Items    uint64 `json:"items"`
	Users    uint64 `json:"users"`
	Created  uint64 `json:"created"`
	Revoked  uint64 `json:"revoked"`
	Expired  uint64 `json:"expired"`
}

// unpack extracts the data of a release into a temporary directory.
func unpack(t *testing.T, release string) (dir string, want expected) {
	t.Helper()
	file := must.Get(os.Open(filepath.Join("testdata", release+".tar.bz2")))(t)
	defer file.Close()
	dir = t.TempDir()
	for files := tar.NewReader(bzip2.NewReader(file)); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = extract(filepath.Join(dir, header.Name), header, files)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	raw := must.Get(os.ReadFile(filepath.Join(dir, "expected.json")))(t)
	must.Do(t, json.Unmarshal(raw, &want))
	return dir, want
}

func extract(path string, header *tar.Header, content io.Reader) error {
	if header.Typeflag == tar.TypeDir {
		return os.MkdirAll(path, 0o700)
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Close())
}
