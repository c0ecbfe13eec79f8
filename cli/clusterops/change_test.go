package clusterops

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
)

// fakeCluster is a fake node that knows the members n1 and n2, and records the changes.
type fakeCluster struct{ changes []string }

func (c *fakeCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch id := strings.TrimPrefix(r.URL.Path, "/cluster/nodes/"); {
	case r.URL.Path == "/cluster/status":
		fmt.Fprint(w, `{"leader":"n1","members":[{"id":"n1"},{"id":"n2"}]}`)
	case id != "n2":
		http.Error(w, "{}", http.StatusNotFound)
	case r.URL.Query().Has("dry_run"):
		fmt.Fprint(w, `{"voters_before":2,"voters":1}`)
	default:
		c.changes = append(c.changes, id)
		fmt.Fprint(w, `{"changed":true}`)
	}
}

func TestMemberChange_RemovesOnlyAfterConfirmation(t *testing.T) {
	for _, c := range []struct {
		node, format string
		response     error
		removed      []string
		says         string
	}{
		{"n2", output.Table, nil, []string{"n2"}, "removes n2: 2 voters before, 1 voter after"},
		{"n2", output.Table, output.ErrNotConfirmed, nil, "removes n2: 2 voters before, 1 voter after"},
		{"n2", output.JSON, output.ErrNotConfirmed, nil, "removes n2: 2 voters before, 1 voter after"},
		{"N2", output.Table, nil, nil, `"N2" is not a member of the cluster; the members are n1 n2`},
	} {
		var fake fakeCluster
		node := httptest.NewServer(&fake)
		var said strings.Builder
		change := MemberChange(operator.ActionRemove, c.node, "removes %s", "%s was removed")
		change.Confirm = func(context.Context) error {
			if !strings.Contains(said.String(), c.says) {
				t.Errorf("%s %s: asked after %q", c.node, c.format, &said)
			}
			return c.response
		}
		err := change.Run(t.Context(), &remote.Remote{Addrs: []string{node.URL}, Output: c.format}, output.Console{Out: &said, Err: &said})
		node.Close()
		if !slices.Equal(fake.changes, c.removed) || c.response != nil && !errors.Is(err, c.response) || !strings.Contains(fmt.Sprint(&said, err), c.says) {
			t.Errorf("%s %s: removed %v, %v\n%s", c.node, c.format, fake.changes, err, &said)
		}
	}
}
