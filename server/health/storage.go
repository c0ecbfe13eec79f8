package health

import (
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

// A node whose data directory was deleted works on, but loses its data when it restarts. If a majority of the voters still has its
// data on disk, the leader lets such nodes restart one at a time. Otherwise they all go on until an operator has saved the
// sessions. A directory that has become read-only still has its data.

const storageRunbook = "https://github.com/holdfastdb/holdfast/blob/main/docs/runbooks/README.md#holdfaststoragelost"

// StorageWarning returns a warning in capitals if members have lost their storage and cannot leave, because the rest would not
// have a majority with its data on disk. Otherwise it returns "".
func StorageWarning(s clusterstatus.Status) string {
	voters, intact := 0, 0
	for _, m := range s.Members {
		if m.Voter {
			voters++
			if (m.StorageLost == "" || m.StorageLost == clusterstatus.StorageReadOnly) && m.State != clusterstatus.StateDown && !IsBlank(m) {
				intact++
			}
		}
	}
	switch {
	case 2*intact >= voters || len(lostStorage(s)) == 0:
		return ""
	case intact > 0:
		return "A RESTART OF THE NODES WILL LOSE SESSIONS"
	}
	return "A RESTART OF THE NODES WILL LOSE ALL SESSIONS"
}

// lostStorage returns the members that have lost their storage, by what is lost.
func lostStorage(s clusterstatus.Status) map[string][]string {
	return group(s, func(m clusterstatus.Member) string { return m.StorageLost })
}

// storageFound returns a failure if members have lost their storage, and otherwise nothing.
func storageFound(s clusterstatus.Status) []Finding {
	lost := lostStorage(s)
	warning, text := StorageWarning(s), "the storage is lost: "+describeGroups(lost)
	switch {
	case len(lost) == 0:
		return nil
	case len(lost) == 1 && lost[clusterstatus.StorageReadOnly] != nil:
		return []Finding{Failure("storage", "repair the disks one node at a time, the leader last; see "+storageRunbook, "%s", text)}
	case warning == "":
		return []Finding{Failure("storage", "wait a minute: such nodes restart one at a time and get their data from the others; if one does not, check its disk and restart it", "%s", text)}
	}
	f := Failure("storage", "restart no node; run holdfast snapshot save sessions.archive now, then follow "+storageRunbook, "%s: %s", warning, text)
	f.Steps = []string{"To do: restart no node. Save the sessions now:", "  holdfast snapshot save sessions.archive", "Then follow " + storageRunbook}
	return []Finding{f}
}
