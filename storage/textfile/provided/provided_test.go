package provided

import (
	"strings"
	"testing"
)

func TestMountOf_FindsMountAndDeletedSource(t *testing.T) {
	const mountinfo = `21 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw
30 21 0:40 / /etc/holdfast rw,relatime - tmpfs tmpfs rw
31 30 8:1 /home/ada/keys.json//deleted /etc/holdfast/keys.json rw,relatime - ext4 /dev/sda1 rw
32 30 8:1 /home/ada/cluster.key /etc/holdfast/cluster.key rw,relatime - ext4 /dev/sda1 rw
33 21 8:1 /home/ada/old//deleted /srv/my\040keys ro,relatime - ext4 /dev/sda1 rw
34 21 8:1 /home/ada/first//deleted /srv/twice ro,relatime - ext4 /dev/sda1 rw
35 34 8:1 /home/ada/second /srv/twice ro,relatime - ext4 /dev/sda1 rw
`
	for path, want := range map[string]struct {
		point, advice string
	}{
		"/etc/holdfast/keys.json":     {"/etc/holdfast/keys.json", "mount its folder instead"},
		"/etc/holdfast/cluster.key":   {"/etc/holdfast/cluster.key", ""},
		"/etc/holdfast/keys.json.old": {"/etc/holdfast", ""},
		"/srv/my keys/keys.json":      {"/srv/my keys", "mounted at /srv/my keys was replaced or deleted: restart"},
		"/srv/twice/keys.json":        {"/srv/twice", ""},
		"/var/lib/keys.json":          {"/", ""},
	} {
		m := mountOf(mountinfo, path)
		err := m.check(path, path)
		if m.point != want.point || (err != nil) != (want.advice != "") || err != nil && !strings.Contains(err.Error(), want.advice) {
			t.Errorf("%s: %+v %v", path, m, err)
		}
	}
}
