package timeline

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// text describes an event in one or two sentences.
func (e *event) text() string {
	switch e.Kind {
	case KindElection:
		return e.electionText()
	case KindStart:
		return e.startText()
	case KindJoin:
		return e.Node + " joined the cluster."
	case KindLeave:
		return e.Node + " was removed from the cluster."
	case KindDown:
		return e.downText()
	case KindUp:
		if e.AwayMS == 0 {
			return e.Node + " started again."
		}
		return fmt.Sprintf("%s is back after %s.", e.Node, span(e.AwayMS))
	case KindUpgrade:
		text := fmt.Sprintf("%s now runs %s (was %s).", e.Node, e.To, e.From)
		if e.AwayMS > 0 {
			text += fmt.Sprintf(" It was down for %s.", span(e.AwayMS))
		}
		return text
	case KindPromote:
		return e.Node + " became a voter."
	case KindDemote:
		if e.Cause == causeOperator {
			return e.Node + " is no longer a voter."
		}
		return e.Node + " must catch up before it can vote again."
	case KindRestore:
		if e.Cause == causeFailed {
			return "A backup could not be restored."
		}
		return "A backup was restored."
	case KindKeyRotation:
		if e.Cause == causeUsed {
			return "All nodes use a new cluster key."
		}
		return "The old cluster key is no longer accepted."
	case KindArchive:
		return e.archiveText()
	case KindArchiveFailed:
		if e.Count > 1 {
			return fmt.Sprintf("%s failed %d times to save a backup. Its log has the reason.", e.Node, e.Count)
		}
		return e.Node + " failed to save a backup. Its log has the reason."
	case KindDiskLow:
		return fmt.Sprintf("The disk of %s is nearly full. The node rejects writes that need disk space.", e.Node)
	case KindDiskOK:
		return fmt.Sprintf("The disk of %s has enough free space again.", e.Node)
	case KindStorageLost:
		return fmt.Sprintf("The data directory of %s is gone or read-only.", e.Node)
	}
	return string(e.Kind) // a later release has recorded it
}

func (e *event) startText() string {
	switch {
	case e.Cause == causeFormed:
		return fmt.Sprintf("The cluster was formed, with %s as its first leader.", e.Node)
	case e.Cause != causeOnlyNode:
		return fmt.Sprintf("The cluster restarted after all nodes were down. Writes paused for %s.", span(e.PauseMS))
	case e.Count > 1:
		return fmt.Sprintf("%s restarted %d times. Writes paused for at most %s each time.", e.Node, e.Count, span(e.PauseMS))
	case e.PauseMS == 0:
		return e.Node + " started."
	}
	return fmt.Sprintf("%s restarted. Writes paused for at most %s.", e.Node, span(e.PauseMS))
}

func (e *event) electionText() string {
	pause := span(e.PauseMS)
	switch {
	case e.Count > 1:
		return fmt.Sprintf("The leader changed %d times, and is now %s. Writes paused for at most %s each time.", e.Count, e.Node, pause)
	case e.Cause == causeHandedOver:
		return fmt.Sprintf("%s transferred leadership to %s. Writes paused for %s.", e.From, e.Node, pause)
	case e.From == e.Node:
		return fmt.Sprintf("%s lost contact with the majority, and is the leader again. Writes paused for %s.", e.Node, pause)
	case e.From == "":
		return fmt.Sprintf("%s became the leader after a majority of the nodes was down. Writes paused for at most %s.", e.Node, pause)
	}
	return fmt.Sprintf("%s took over from %s, which stopped responding. Writes paused for %s.", e.Node, e.From, pause)
}

func (e *event) downText() string {
	away := span(e.Until - e.At)
	switch {
	case e.stalled() && e.Count > 1:
		return fmt.Sprintf("The leader or a majority of the voters stalled %d times. Writes paused for at most %s each time.", e.Count, span(e.PauseMS))
	case e.stalled():
		return fmt.Sprintf("The leader or a majority of the voters stalled. Writes paused for %s.", span(e.PauseMS))
	case e.Count > 1:
		return fmt.Sprintf("%s was down %d times.", e.Node, e.Count)
	case e.Cause == causeStopped && e.Until == 0:
		return e.Node + " was stopped."
	case e.Cause == causeStopped:
		return fmt.Sprintf("%s was stopped, and was back after %s.", e.Node, away)
	case e.Until == 0 && e.Left <= 0:
		return e.Node + " isn't responding. If another voter fails, writes will fail."
	case e.Until == 0:
		return e.Node + " isn't responding."
	case e.Cause == causeRestarted:
		return fmt.Sprintf("%s stopped unexpectedly, and was back after %s.", e.Node, away)
	}
	return fmt.Sprintf("%s did not respond for %s.", e.Node, away)
}

func (e *event) archiveText() string {
	size := humanize.IBytes(uint64(max(e.Bytes, 0)))
	switch {
	case e.Cause == causeDownload && e.Count > 1:
		return fmt.Sprintf("%d backups were downloaded from %s.", e.Count, e.Node)
	case e.Cause == causeDownload:
		return fmt.Sprintf("A backup was downloaded from %s.", e.Node)
	case e.Count > 1:
		return fmt.Sprintf("%s saved %d backups; the latest is %s.", e.Node, e.Count, size)
	}
	return fmt.Sprintf("%s saved a backup (%s).", e.Node, size)
}

func (o *Outage) text() string {
	text := "This node can't find a leader, so writes through it fail."
	if len(o.Down) > 0 {
		text += fmt.Sprintf(" It gets no response from %s.", strings.Join(o.Down, ", "))
	}
	return text + " Later events will appear here once it reaches a majority of the voters."
}

// span returns a duration with its one or two largest units.
func span(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	switch {
	case d < 100*time.Millisecond:
		return fmt.Sprintf("%d ms", ms)
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%.0f s", d.Seconds())
	}
	units := []struct {
		name string
		size time.Duration
	}{{"days", 24 * time.Hour}, {"h", time.Hour}, {"min", time.Minute}, {"s", time.Second}}
	for i, unit := range units {
		if n := d / unit.size; n > 0 {
			text := fmt.Sprintf("%d %s", n, unit.name)
			if n == 1 && unit.name == "days" {
				text = "1 day"
			}
			if rest := d % unit.size / units[i+1].size; rest > 0 {
				text += fmt.Sprintf(" %d %s", rest, units[i+1].name)
			}
			return text
		}
	}
	return ""
}
