package api

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/session"
)

// fixedArchives is a StoredArchives with one archive on n1.
type fixedArchives struct {
	asked []string   // the nodes that were asked for an archive
	begun chan bool  // if set, reading an archive sends to it whether its time is limited, and waits until ctx ends
	ended chan error // receives the reason for which ctx ended
}

const fixedName = "holdfast-1122334455667788-42-20260301T120000Z.archive"

func (f *fixedArchives) List(context.Context) (ArchiveList, error) {
	return ArchiveList{
		Newest: "2026-03-01T12:00:00Z", Archives: []StoredArchive{{Node: "n1", Name: fixedName, At: "2026-03-01T12:00:00Z", Bytes: 9, Index: "1122334455667788.42"}},
		Nodes: []ArchivingNode{{Node: "n1", Dir: "/backups", Keep: 7}, {Node: "n2", Error: "does not respond"}},
	}, nil
}

func (f *fixedArchives) Begin(_ context.Context, node string) (string, error) {
	f.asked = append(f.asked, node)
	if node == "n2" {
		return "", session.ErrChangeRefused.With("n2 does not respond")
	}
	return "n1", nil
}

func (f *fixedArchives) Contents(ctx context.Context, node, name string) (ArchiveContents, error) {
	if node != "n1" || name != fixedName {
		return ArchiveContents{}, session.ErrNotFound
	}
	if f.begun != nil {
		_, limited := ctx.Deadline()
		f.begun <- limited
		<-ctx.Done()
		f.ended <- ctx.Err()
		return ArchiveContents{}, ctx.Err()
	}
	return ArchiveContents{Whole: true, Cluster: "1122334455667788", Index: 42, At: "2026-03-01T11:59:59Z", Sessions: 3}, nil
}

func (f *fixedArchives) Open(_ context.Context, node, name string) (Archive, error) {
	if node != "n1" || name != fixedName {
		return Archive{}, session.ErrNotFound
	}
	return Archive{ReadCloser: io.NopCloser(strings.NewReader("the bytes")), Size: 9, Name: name}, nil
}

func TestDownloadArchive_IsAuditedAndOnlyForOperators(t *testing.T) {
	n := newNode(t, func(c *Config) { c.StoredArchives = &fixedArchives{} })
	path := "/cluster/archives/n1/" + fixedName + "/file/"
	n.do("GET", path, "", bearer(n.service)).want(403)
	n.do("GET", path, "", bearer(n.operator)).want(200).has("the bytes")
	n.do("GET", "/api/audit/?action=archive.download", "", bearer(n.operator)).want(200).has(fixedName)
}

func TestOperatorsListMakeAndReadTheArchivesOfTheMembers(t *testing.T) {
	f := &fixedArchives{}
	n := newNode(t, func(c *Config) { c.StoredArchives = f })
	n.operatorGets(t, "/cluster/archives/", 200).wantMember("newest", "2026-03-01T12:00:00Z")
	n.do("POST", "/cluster/archives/", "", bearer(n.operator)).want(202).wantMember("node", "n1")
	n.do("POST", "/cluster/archives/", `{"node":"n1"}`, bearer(n.operator)).want(202)
	n.do("POST", "/cluster/archives/", `{"node":"n2"}`, bearer(n.operator)).wantCode(409, "change_refused")
	n.do("POST", "/cluster/archives/", `{"on":"n1"}`, bearer(n.operator)).wantCode(400, "invalid_request")
	if len(f.asked) != 3 || f.asked[0] != "" || f.asked[1] != "n1" {
		t.Errorf("asked: %q", f.asked)
	}
	n.operatorGets(t, "/cluster/archives/n1/"+fixedName+"/", 200).wantMember("sessions", 3.0).wantMember("whole", true)
	n.operatorGets(t, "/cluster/archives/n1/..%2F"+fixedName+"/", 404)

	without := newNode(t, nil)
	without.operatorGets(t, "/cluster/archives/", 404)
	without.operatorGets(t, "/cluster/archives/n1/x/", 404)
	without.do("POST", "/cluster/archives/", "", bearer(without.operator)).wantCode(404, "not_found")
}

func TestReadingAnArchiveMayTakeLongAndEndsWithTheClient(t *testing.T) {
	f := &fixedArchives{begun: make(chan bool), ended: make(chan error, 1)}
	n := newNode(t, func(c *Config) { c.StoredArchives = f })
	ctx, leave := context.WithCancel(t.Context())
	done := n.begin(ctx, "GET", "/cluster/archives/n1/"+fixedName+"/")
	if limited := <-f.begun; limited {
		t.Error("the time is limited like that of other requests")
	}
	leave()
	if err := <-f.ended; !errors.Is(err, context.Canceled) {
		t.Errorf("it ended with %v", err)
	}
	if <-done == nil {
		t.Error("an answer after the client has left")
	}
}
