package credentials

import (
	"os"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cmd/internal/health"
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
	if c.certificate != nil && c.certificate.failing.Load() {
		found = append(found, health.Warning("reload", "let this node read both files, and make sure that they belong together: the log has the reason",
			"%s and %s cannot be used, so the previous certificate is still in use", c.certificate.certFile, c.certificate.keyFile))
	}
	loaded, now := *c.loaded.Load(), c.changeTimes()
	for _, path := range slices.Compact(slices.Clone(c.onSignal)) {
		if !now[path].Equal(loaded[path]) {
			found = append(found, health.Warning("reload", "run "+health.CommandsFor(health.Runtime(), "").Reload+"; if this changes nothing, the log has the reason", "%s was changed after the last reload", path))
		}
	}
	return found
}
