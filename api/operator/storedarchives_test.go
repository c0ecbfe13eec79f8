package operator_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/session"
)

// fixedArchives is a StoredArchives with one archive on n1.
type fixedArchives struct {
	asked []string   // the nodes that were asked for an archive
	begun chan bool  // if set, reading an archive sends to it whether its time is limited, and waits until ctx ends
	ended chan error // receives the reason for which ctx ended
}

const fixedName = "holdfast-1122334455667788-42-20260301T120000Z.archive"

func (f *fixedArchives) List(context.Context) (operator.ArchiveList, error) {
	return operator.ArchiveList{
		Newest: "2026-03-01T12:00:00Z", Archives: []operator.StoredArchive{{Node: "n1", Name: fixedName, At: "2026-03-01T12:00:00Z", Bytes: 9, Index: "1122334455667788.42"}},
		Nodes: []operator.ArchivingNode{{Node: "n1", Dir: "/backups", Keep: 7}, {Node: "n2", Error: "does not respond"}},
	}, nil
}

func (f *fixedArchives) Begin(_ context.Context, node string) (string, error) {
	f.asked = append(f.asked, node)
	if node == "n2" {
		return "", session.ErrChangeRefused.With("n2 does not respond")
	}
	return "n1", nil
}

func (f *fixedArchives) Contents(ctx context.Context, node, name string) (operator.ArchiveContents, error) {
	if node != "n1" || name != fixedName {
		return operator.ArchiveContents{}, session.ErrNotFound
	}
	if f.begun != nil {
		_, limited := ctx.Deadline()
		f.begun <- limited
		<-ctx.Done()
		f.ended <- ctx.Err()
		return operator.ArchiveContents{}, ctx.Err()
	}
	return operator.ArchiveContents{Whole: true, Cluster: "1122334455667788", Index: 42, At: "2026-03-01T11:59:59Z", Sessions: 3}, nil
}

func (f *fixedArchives) Open(_ context.Context, node, name string) (operator.Archive, error) {
	if node != "n1" || name != fixedName {
		return operator.Archive{}, session.ErrNotFound
	}
	return operator.Archive{ReadCloser: io.NopCloser(strings.NewReader("the bytes")), Size: 9, Name: name}, nil
}

func TestDownloadArchive_IsAuditedAndOnlyForOperators(t *testing.T) {
	n := NewNode(t, func(c *api.Config) { c.StoredArchives = &fixedArchives{} })
	path := "/cluster/archives/n1/" + fixedName + "/file/"
	n.Do("GET", path, "", Bearer(n.Service)).Want(403)
	n.Do("GET", path, "", Bearer(n.Operator)).Want(200).Has("the bytes")
	n.Do("GET", "/api/audit/?action=archive.download", "", Bearer(n.Operator)).Want(200).Has(fixedName)
}

func TestArchives_ListCreateInspect(t *testing.T) {
	f := &fixedArchives{}
	n := NewNode(t, func(c *api.Config) { c.StoredArchives = f })
	operatorGets(n, t, "/cluster/archives/", 200).WantMember("newest", "2026-03-01T12:00:00Z")
	n.Do("POST", "/cluster/archives/", "", Bearer(n.Operator)).Want(202).WantMember("node", "n1")
	n.Do("POST", "/cluster/archives/", `{"node":"n1"}`, Bearer(n.Operator)).Want(202)
	n.Do("POST", "/cluster/archives/", `{"node":"n2"}`, Bearer(n.Operator)).WantCode(409, "change_refused")
	n.Do("POST", "/cluster/archives/", `{"on":"n1"}`, Bearer(n.Operator)).WantCode(400, "invalid_request")
	if len(f.asked) != 3 || f.asked[0] != "" || f.asked[1] != "n1" {
		t.Errorf("asked: %q", f.asked)
	}
	operatorGets(n, t, "/cluster/archives/n1/"+fixedName+"/", 200).WantMember("sessions", 3.0).WantMember("whole", true)
	operatorGets(n, t, "/cluster/archives/n1/..%2F"+fixedName+"/", 404)

	without := NewNode(t, nil)
	operatorGets(without, t, "/cluster/archives/", 404)
	operatorGets(without, t, "/cluster/archives/n1/x/", 404)
	without.Do("POST", "/cluster/archives/", "", Bearer(without.Operator)).WantCode(404, "not_found")
}

func TestArchives_InspectionEndsWithClient(t *testing.T) {
	f := &fixedArchives{begun: make(chan bool), ended: make(chan error, 1)}
	n := NewNode(t, func(c *api.Config) { c.StoredArchives = f })
	ctx, leave := context.WithCancel(t.Context())
	done := n.Begin(ctx, "GET", "/cluster/archives/n1/"+fixedName+"/")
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
