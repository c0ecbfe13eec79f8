package sessionops

import (
	"testing"
	"time"
)

func TestList_ShowsNoTimeOfAnImport(t *testing.T) {
	linked := time.UnixMilli(0x01a2107de875)
	for name, c := range map[string]struct {
		store, firstIP, ip string
		created, active    time.Duration // after the link
		hasLogin, hasUse   bool
	}{
		"a token session":              {"", "", "", 0, 0, true, true},
		"a new login":                  {"sess", "192.0.2.1", "192.0.2.1", 0, 0, true, true},
		"an import":                    {"sess", "", "", 0, 0, false, false},
		"an import and a page":         {"sess", "", "192.0.2.1", -time.Hour, time.Minute, false, true},
		"an adoption with its device":  {"sess", "192.0.2.1", "192.0.2.1", -time.Hour, 0, false, false},
		"an import that a save linked": {"sess", "192.0.2.1", "192.0.2.1", -time.Hour, time.Minute, false, true},
		"a save without a device":      {"sess", "", "", 0, time.Minute, false, true},
	} {
		s := sessionView{ID: "01a2107d-e875-7345-bf7a-f438f86568d3", Store: c.store}
		s.CreatedAt, s.LastActiveAt = linked.Add(c.created), linked.Add(c.active)
		s.Device.FirstIP, s.Device.IP = c.firstIP, c.ip
		if login, use := s.loginTime(), s.lastUseTime(); (login != "") != c.hasLogin || (use != "") != c.hasUse {
			t.Errorf("%s: created %q, last active %q", name, login, use)
		}
	}
}
