package pki

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/holdfastdb/holdfast/storage/durable"
	"github.com/holdfastdb/holdfast/storage/textfile"
	"github.com/holdfastdb/holdfast/storage/textfile/provided"
)

// ReplaceKeyFile replaces the keys in the key file at path. The first key is the one that
// signs. The file keeps its mode, its owner and its comments, which move to the beginning
// of the file. The new file is in UTF-8. After an error or a power cut, the file has either
// the old or the new content.
//
// ReplaceKeyFile follows a symbolic link. It needs write access to the file's directory, so
// it cannot change a secret that is mounted read-only, for example by Kubernetes.
func ReplaceKeyFile(path string, keys []Key) error {
	if err := replaceKeyFile(path, keys); err != nil {
		return fmt.Errorf("cluster key file %s cannot be rewritten: %w", path, err)
	}
	return nil
}

// RestoreKeyFile writes a key file in place of one that is missing or has the wrong content. That content is kept, in a file
// with the suffix ".replaced".
func RestoreKeyFile(path string, keys []Key) error {
	before, err := os.ReadFile(path)
	if err == nil {
		err = durable.Replace(path+".replaced", before)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = durable.Replace(path, keyFile(nil, keys))
	}
	if err != nil {
		return fmt.Errorf("cluster key file %s cannot be rewritten: %w", path, err)
	}
	return nil
}

func replaceKeyFile(path string, keys []Key) error {
	if len(keys) == 0 {
		return errors.New("there are no keys to write")
	}
	stat, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !stat.Mode().IsRegular() {
		return errors.New("it is not a regular file")
	}
	before, err := textfile.Read(path, maxKeyFileBytes)
	if err != nil {
		return err
	}
	return provided.ExplainReplace(path, durable.ReplaceKeepingOwner(path, keyFile(before, keys)))
}

// keyFile returns the content of a new key file: the comments of the old file, followed by
// the new keys.
func keyFile(old []byte, keys []Key) []byte {
	var b bytes.Buffer
	for line := range strings.Lines(string(old)) {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			b.WriteString(strings.TrimRight(line, "\n") + "\n")
		}
	}
	for _, key := range keys {
		b.WriteString(key.Reveal() + "\n")
	}
	return b.Bytes()
}
