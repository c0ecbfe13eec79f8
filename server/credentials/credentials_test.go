package credentials

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/server/config"
)

func TestOpen_DefaultKeysFileIsOptional(t *testing.T) {
	for _, file := range []string{"../../deploy/docker/Dockerfile", "../../deploy/systemd/holdfast.env"} {
		text, err := os.ReadFile(file)
		if err != nil || !strings.Contains(string(text), "HOLDFAST_KEYS_FILE="+config.DefaultKeysFile+"\n") {
			t.Errorf("%s does not name %s: %v", file, config.DefaultKeysFile, err)
		}
	}
	for path, missing := range map[string]bool{"": false, config.DefaultKeysFile: false, filepath.Join(t.TempDir(), "kyes.json"): true} {
		c, err := Open(config.Config{KeysFile: path}, slog.New(slog.DiscardHandler))
		if errors.Is(err, fs.ErrNotExist) != missing {
			t.Errorf("%q: %v", path, err)
		}
		if path == "" && (c.Keys.Digest() != "" || len(c.Outdated()) > 0) {
			t.Errorf("%q: %q, %v", path, c.Keys.Digest(), c.Outdated())
		}
	}
}
