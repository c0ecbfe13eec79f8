package gossip

import (
	"errors"
	"fmt"

	"github.com/hashicorp/memberlist"
)

// The metadata that a node announces. A node ignores data after the fields that it knows, so a
// new field must be appended at the end.
//
//	0   version of this layout, 1
//	1   10 bytes that no release reads; earlier ones write two numbers
//	11  length of the node's id, uint8; then the id, which is also its name in memberlist
//	..  length of the address of its cluster port, uint8; then the address
const (
	metaLayout = 1
	metaFixed  = 11
	maxText    = 255
)

var errMeta = errors.New("malformed gossip metadata")

// encodeMeta returns an error if the metadata are too large for memberlist.
func encodeMeta(id, clusterAddr string) ([]byte, error) {
	if id == "" || len(id) > maxText || len(clusterAddr) > maxText {
		return nil, fmt.Errorf("gossip metadata: node ID of %d and cluster address of %d bytes, want 1 to %d and at most %d",
			len(id), len(clusterAddr), maxText, maxText)
	}
	b := make([]byte, metaFixed, metaFixed+2+len(id)+len(clusterAddr))
	b[0] = metaLayout
	b = append(append(b, byte(len(id))), id...)
	b = append(append(b, byte(len(clusterAddr))), clusterAddr...)
	if len(b) > memberlist.MetaMaxSize {
		return nil, fmt.Errorf("gossip metadata have %d bytes, at most %d fit: shorten the node ID or the cluster address",
			len(b), memberlist.MetaMaxSize)
	}
	return b, nil
}

func decodeMeta(b []byte) (id, clusterAddr string, err error) {
	if len(b) < metaFixed || b[0] != metaLayout {
		return "", "", errMeta
	}
	id, rest, ok := cutText(b[metaFixed:])
	if !ok || id == "" {
		return "", "", errMeta
	}
	if clusterAddr, _, ok = cutText(rest); !ok {
		return "", "", errMeta
	}
	return id, clusterAddr, nil
}

func cutText(b []byte) (text string, rest []byte, ok bool) {
	if len(b) == 0 || len(b)-1 < int(b[0]) {
		return "", nil, false
	}
	n := 1 + int(b[0])
	return string(b[1:n]), b[n:], true
}
