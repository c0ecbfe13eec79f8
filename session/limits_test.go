package session

import (
	"errors"
	"go/ast"
	goparser "go/parser"
	"go/token"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestLimits_ApplyToNames(t *testing.T) {
	for name, err := range map[string]error{
		"too long":          ValidUserID(strings.Repeat("x", MaxUserIDBytes+1)),
		"a zero byte":       ValidTenantID("a\x00b"),
		"a line end":        ValidLabel("a\nb"),
		"a C1 control":      ValidLabel("a\u0085b"),
		"invalid UTF-8":     ValidUserID("\xff"),
		"in auth":           ValidAuth(Auth{SID: "\x7f"}),
		"a long issuer":     ValidAuth(Auth{Issuer: strings.Repeat("x", MaxIssuerBytes+1)}),
		"a long subject":    ValidAuth(Auth{Subject: strings.Repeat("x", MaxSubjectBytes+1)}),
		"a long auth.sid":   ValidAuth(Auth{SID: strings.Repeat("x", MaxSIDBytes+1)}),
		"a long way to log": ValidAuth(Auth{Method: strings.Repeat("x", MaxMethodBytes+1)}),
	} {
		if !errors.Is(err, ErrInvalidRequest) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, err := range map[string]error{
		"a subject of Auth0":   ValidUserID("auth0|66f0-ü"),
		"nobody":               ValidUserID(""),
		"as long as it may be": ValidUserID(strings.Repeat("x", MaxUserIDBytes)),
		"a label with a space": ValidLabel("Ada's phone 📱"),
	} {
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// releasedLimits maps the constants in limits.go to their current values and to
// those of earlier releases. Every release must be able to read and rewrite what
// earlier releases have stored, so a limit may be widened but never narrowed.
var releasedLimits = map[string]struct{ now, then int64 }{
	"MaxDataBytes":        {MaxDataBytes, 64 << 10},
	"MaxDepth":            {MaxDepth, 64},
	"MaxUserIDBytes":      {MaxUserIDBytes, 256},
	"MaxTenantIDBytes":    {MaxTenantIDBytes, 256},
	"MaxIssuerBytes":      {MaxIssuerBytes, 512},
	"MaxSubjectBytes":     {MaxSubjectBytes, 512},
	"MaxSIDBytes":         {MaxSIDBytes, 512},
	"MaxMethodBytes":      {MaxMethodBytes, 64},
	"MaxMethods":          {MaxMethods, 16},
	"MaxLevelBytes":       {MaxLevelBytes, 128},
	"MaxLabelBytes":       {MaxLabelBytes, 128},
	"MaxUserAgentBytes":   {MaxUserAgentBytes, 512},
	"MaxIPBytes":          {MaxIPBytes, 64},
	"MaxCarryKeys":        {MaxCarryKeys, 64},
	"MaxWritableKeys":     {MaxWritableKeys, 256},
	"MaxWritableBytes":    {MaxWritableBytes, 8 << 10},
	"MaxNetworks":         {MaxNetworks, 8},
	"DefaultListLimit":    {DefaultListLimit, 50},
	"MaxListLimit":        {MaxListLimit, 200},
	"MaxIntrospect":       {MaxIntrospect, 100},
	"DefaultEventLimit":   {DefaultEventLimit, 100},
	"MaxEventLimit":       {MaxEventLimit, 1000},
	"MinIdle":             {int64(MinIdle), int64(time.Second)},
	"MaxIdle":             {int64(MaxIdle), int64(90 * 24 * time.Hour)},
	"MaxAbsolute":         {int64(MaxAbsolute), int64(400 * 24 * time.Hour)},
	"MaxItemBytes":        {MaxItemBytes, 512 << 10},
	"SmallItemBytes":      {SmallItemBytes, 64 << 10},
	"MaxNamespaceBytes":   {MaxNamespaceBytes, 64},
	"MaxItemKeyBytes":     {MaxItemKeyBytes, 512},
	"MaxOwnerBytes":       {MaxOwnerBytes, 256},
	"MaxContentTypeBytes": {MaxContentTypeBytes, 256},
	"MinTTL":              {int64(MinTTL), int64(time.Second)},
	"MaxTTL":              {int64(MaxTTL), int64(400 * 24 * time.Hour)},
	"MaxCount":            {MaxCount, 1<<53 - 1},
}

func TestLimits_AreNeverTightened(t *testing.T) {
	file, err := goparser.ParseFile(token.NewFileSet(), "limits.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	constants := 0
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok {
			return true
		}
		for _, name := range spec.Names {
			constants++
			limit, known := releasedLimits[name.Name]
			switch {
			case !known:
				t.Errorf("%s is not in the table of limits: add it with its value", name)
			case strings.HasPrefix(name.Name, "Min") && limit.now > limit.then:
				t.Errorf("%s is %d, and releases before have accepted %d", name, limit.now, limit.then)
			case !strings.HasPrefix(name.Name, "Min") && limit.now < limit.then:
				t.Errorf("%s is %d, and releases before have accepted %d", name, limit.now, limit.then)
			}
		}
		return true
	})
	if constants != len(releasedLimits) {
		t.Errorf("limits.go has %d constants, and the table %d", constants, len(releasedLimits))
	}
}

func TestClient_TrimmedSanitizesAndTruncates(t *testing.T) {
	for name, c := range map[string]struct{ in, want string }{
		"as it is":           {"curl/8", "curl/8"},
		"a header injection": {"curl\r\nX: y\x00", "curlX: y"},
		"an ANSI sequence":   {"\x1b[31mred", "[31mred"},
		"invalid UTF-8":      {"a\xffb\xc3", "ab"},
		"cut between runes":  {"x" + strings.Repeat("é", MaxUserAgentBytes), "x" + strings.Repeat("é", (MaxUserAgentBytes-1)/2)},
		"exactly long":       {strings.Repeat("x", MaxUserAgentBytes), strings.Repeat("x", MaxUserAgentBytes)},
	} {
		if got := (Client{UserAgent: c.in}).Trimmed().UserAgent; got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	if c := (Client{IP: "192.0.2.1\r\n"}).Trimmed(); c.IP != "192.0.2.1" {
		t.Errorf("an address is trimmed to %q", c.IP)
	}
}

func FuzzTrimmed(f *testing.F) {
	f.Add("Mozilla/5.0 (é\xff)")
	f.Fuzz(func(t *testing.T, s string) {
		c := Client{IP: s, UserAgent: s}.Trimmed()
		if len(c.IP) > MaxIPBytes || len(c.UserAgent) > MaxUserAgentBytes || !utf8.ValidString(c.UserAgent) || !utf8.ValidString(c.IP) {
			t.Fatalf("%q is trimmed to %+v", s, c)
		}
		if c.Trimmed() != c {
			t.Fatalf("%q can be trimmed twice", s)
		}
	})
}
