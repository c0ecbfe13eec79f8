package backup

import (
	"testing"

	"github.com/holdfastdb/holdfast/api/operator"
)

func TestStored_MergesMembers(t *testing.T) {
	list := mergeArchives([]nodeArchives{
		{ArchivingNode: operator.ArchivingNode{Node: "n1", Dir: "/a"}, Archives: []operator.StoredArchive{{Name: "two", At: "2026-03-01T12:00:00Z"}, {Name: "four", At: "2026-03-01T10:00:00Z"}}},
		{ArchivingNode: operator.ArchivingNode{Node: "n2", Error: "n2 does not respond"}},
		{ArchivingNode: operator.ArchivingNode{Node: "n3", Dir: "/c"}, Archives: []operator.StoredArchive{{Name: "one", At: "2026-03-01T13:00:00Z", Former: true}, {Name: "three", At: "2026-03-01T11:00:00Z"}}},
	})
	order := ""
	for _, a := range list.Archives {
		order += a.Node + " " + a.Name + ", "
	}
	if order != "n3 one, n1 two, n3 three, n1 four, " || list.Newest != "2026-03-01T12:00:00Z" || len(list.Nodes) != 3 || list.Nodes[1].Error == "" {
		t.Errorf("%s %+v", order, list)
	}
}

func TestStored_ChoosesMemberWithFolder(t *testing.T) {
	for _, c := range []struct {
		name    string
		members []operator.ArchivingNode
		want    string
	}{
		{"this node", []operator.ArchivingNode{{Node: "n1", Dir: "/a"}, {Node: "n2", Dir: "/a"}}, "n2"},
		{"this node has no directory", []operator.ArchivingNode{{Node: "n1"}, {Node: "n2"}, {Node: "n3", Dir: "/a"}}, "n3"},
		{"this node is busy", []operator.ArchivingNode{{Node: "n1", Dir: "/a"}, {Node: "n2", Dir: "/a", Running: true}}, "n1"},
		{"all are busy", []operator.ArchivingNode{{Node: "n1"}, {Node: "n2", Dir: "/a", Running: true}}, "n2"},
		{"none has a directory", []operator.ArchivingNode{{Node: "n1", Error: "does not respond"}, {Node: "n2"}}, ""},
	} {
		if got := chooseArchiver(c.members, "n2"); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
