package cluster

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"
)

// A feature level is a version of the commands in the log. The state machine decides
// which level the log uses. The functions in this file tell the leader which level each
// node supports, and reject nodes that could not read the log.

// journalLevel is the feature level from which on the log uses its journal.
const journalLevel = 4

// journalAllowed reports whether new entries may be appended to the journal. The table on
// disk must have the feature level, so that a release that does not know the journal's format
// rejects the data directory before it reads the log.
func (n *Node) journalAllowed() bool {
	if n.journalFrom == 0 {
		if reached, _ := n.machine.Level(); reached < journalLevel {
			return false
		}
		n.journalFrom, _, _ = n.machine.Applied()
	}
	return n.durable() >= n.journalFrom
}

// appendKnown appends the feature level that a node supports and the random id of its data
// directory. A node sends both when it asks to join, and when it asks the leader whether it
// is up to date.
func appendKnown(b []byte, level uint16, store uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint16(b, level), store)
}

// encodeJoin returns what a node sends when it asks to join. The first key is the one with which
// it signs.
func encodeJoin(level uint16, store uint64, keys []string) []byte {
	return append(appendKnown(nil, level, store), strings.Join(keys, " ")...)
}

// knownSize is the number of bytes that appendKnown appends.
const knownSize = 2 + 8

// decodeKnown decodes what appendKnown appended, and returns the rest. The caller has checked the length.
func decodeKnown(b []byte) (level uint16, store uint64, rest []byte) {
	return binary.BigEndian.Uint16(b), binary.BigEndian.Uint64(b[2:]), b[knownSize:]
}

// memberLevel implements Node.MemberLevel.
func (ms *membership) memberLevel() uint16 {
	if !ms.leading() {
		return 0
	}
	_, lowest := ms.machine.Level()
	now := time.Now()
	for _, id := range ms.otherMembers() {
		f := ms.followers.get(id)
		if now.Sub(f.heard) > ms.cfg.scaled(time.Second) {
			return 0
		}
		lowest = min(lowest, f.level)
	}
	return lowest
}

// checkLevel returns an error if a node's release cannot read this cluster's log.
func (ms *membership) checkLevel(id string, known uint16) error {
	reached, _ := ms.machine.Level()
	if known >= reached {
		return nil
	}
	return fmt.Errorf("this cluster is at feature level %d, but the release of node %s supports only level %d: upgrade that node",
		reached, id, known)
}
