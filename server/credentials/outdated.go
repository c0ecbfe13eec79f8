package credentials

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/storage/textfile/provided"
)

// changeTimes returns when the files were changed that this node reads again only after SIGHUP. A missing file has no time.
func (c *Credentials) changeTimes() map[string]time.Time {
	times := make(map[string]time.Time)
	for _, path := range c.onSignal {
		if stat, err := os.Stat(path); err == nil {
			times[path] = stat.ModTime()
		}
	}
	return times
}

// Outdated says which files have a content that this node does not use: it was not reloaded, the reload failed, or a mount hides
// the newer file.
func (c *Credentials) Outdated() (found []health.Finding) {
	for _, path := range c.cfg.ProvidedFiles() {
		if err := provided.CheckCurrent(path); err != nil {
			found = append(found, health.Warning("reload", "mount the folder instead of the file, and restart the container", "%v", err))
		}
	}
	found = append(found, c.unusableAtStart()...)
	if c.certificate != nil && c.certificate.failing.Load() {
		found = append(found, health.Warning("reload", "let this node read both files, and make sure that they belong together: the log has the reason",
			"%s and %s cannot be used, so the previous certificate is still in use", c.certificate.certFile, c.certificate.keyFile))
	}
	loaded, now := *c.loaded.Load(), c.changeTimes()
	for _, path := range slices.Compact(slices.Clone(c.onSignal)) {
		if !now[path].Equal(loaded[path]) {
			flag := "jwt-jwks-file"
			if path == c.cfg.KeysFile {
				flag = "keys-file"
			}
			found = append(found, NotReloaded(flag, path))
		}
	}
	return found
}

// NotReloaded returns the finding for a file whose changes take effect only after SIGHUP.
func NotReloaded(flag, path string) health.Finding {
	return health.Warning("reload", "run "+health.CommandsFor(health.Runtime(), "").Reload+"; if this changes nothing, the log has the reason",
		"%s %s was changed after the last reload", flag, path)
}

// Fingerprint returns a text that changes when a file with keys, certificates, or settings changes. It reads none of them.
func (c *Credentials) Fingerprint() string {
	var text strings.Builder
	for _, path := range slices.Concat(c.cfg.ProvidedFiles(), slices.Sorted(maps.Keys(c.atStart))) {
		if stat, err := os.Stat(path); err == nil {
			fmt.Fprintln(&text, path, stat.ModTime().UnixNano(), stat.Size(), stat.Mode())
		}
	}
	return text.String()
}

// unusableAtStart checks the files that this node needs at its next start and doesn't reload on a signal.
func (c *Credentials) unusableAtStart() (found []health.Finding) {
	const remedy = "repair the file before you restart this node; sudo holdfast doctor on its machine checks all files"
	for _, path := range slices.Sorted(maps.Keys(c.atStart)) {
		content, err := os.ReadFile(path)
		if err != nil {
			found = append(found, health.Failure("restart", remedy, "it can't start again: %v", err))
		} else if sha256.Sum256(content) != c.atStart[path] {
			found = append(found, health.Warning("restart", "check the change with sudo holdfast doctor on its machine, and restart this node", "%s was changed after the start", path))
		}
	}
	if files := c.cfg.Cluster().Certificates; files != (pki.Files{}) {
		if _, err := files.Load(c.cfg.NodeID, time.Now()); err != nil {
			found = append(found, health.Failure("restart", remedy, "it can't start again with its cluster certificates: %v", err))
		}
	}
	return found
}

// digestsOf returns the SHA-256 of each regular file. It leaves out pipes, which can't be read twice.
func digestsOf(paths ...string) map[string][sha256.Size]byte {
	digests := make(map[string][sha256.Size]byte)
	for _, path := range paths {
		if stat, err := os.Stat(path); err != nil || !stat.Mode().IsRegular() {
			continue
		}
		if content, err := os.ReadFile(path); err == nil {
			digests[path] = sha256.Sum256(content)
		}
	}
	return digests
}
