package auth

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCheckRequest_RejectsChangedOrExpired(t *testing.T) {
	secret, other := []byte("the secret of this cluster"), []byte("another secret")
	const path = "/cluster/keys/?force=true"
	text := SignRequest(secret, testNow, "POST", path, []byte(`{}`))
	for name, c := range map[string]struct {
		secrets            [][]byte
		after              time.Duration
		method, path, body string
		text               string
		want               string
	}{
		"unchanged":             {[][]byte{secret}, 0, "POST", path, `{}`, text, ""},
		"during a key rotation": {[][]byte{other, secret}, 0, "POST", path, `{}`, text, ""},
		"after a minute":        {[][]byte{secret}, time.Minute, "POST", path, `{}`, text, ""},
		"too late":              {[][]byte{secret}, 61 * time.Second, "POST", path, `{}`, text, "set both clocks"},
		"too early":             {[][]byte{secret}, -61 * time.Second, "POST", path, `{}`, text, "set both clocks"},
		"another cluster":       {[][]byte{other}, 0, "POST", path, `{}`, text, "not signed"},
		"without a cluster key": {nil, 0, "POST", path, `{}`, text, "not signed"},
		"another method":        {[][]byte{secret}, 0, "DELETE", path, `{}`, text, "not signed"},
		"another query":         {[][]byte{secret}, 0, "POST", "/cluster/keys/", `{}`, text, "not signed"},
		"another body":          {[][]byte{secret}, 0, "POST", path, `{"a":1}`, text, "not signed"},
		"another time":          {[][]byte{secret}, 0, "POST", path, `{}`, "1" + text, "not signed"},
		"no time":               {[][]byte{secret}, 0, "POST", path, `{}`, text[strings.Index(text, ".")+1:], "not signed"},
		"empty":                 {[][]byte{secret}, 0, "POST", path, `{}`, "", "not signed"},
	} {
		who, err := CheckRequest(c.secrets, testNow.Add(c.after), c.method, c.path, []byte(c.body), c.text)
		if c.want == "" && (err != nil || !slices.ContainsFunc(c.secrets, func(s []byte) bool { return bytes.Equal(s, who) })) {
			t.Errorf("%s: %q, %v", name, who, err)
		} else if c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// Programs of other releases sign requests, too.
func TestSignRequest_StableAcrossReleases(t *testing.T) {
	got := SignRequest(make([]byte, 32), time.Unix(1_800_000_000, 0), "GET", "/cluster/keys/", nil)
	if want := "1800000000.l4L93rlmUdLQ_G33A09VispdUnxPpL-tdwMpGlVQ0Ts"; got != want {
		t.Errorf("%s, was %s", got, want)
	}
}
