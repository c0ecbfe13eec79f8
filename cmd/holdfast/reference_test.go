package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"html"
	"io/fs"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v4"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

const reference = "../../docs/reference.md"

// The tables of docs/reference.md stand between two comments, such as <!-- limits --> and <!-- end -->. The text around them is
// written by hand. `make docs` writes the tables.
func TestManual_ReferenceIsUpToDate(t *testing.T) {
	written := must.Get(os.ReadFile(reference))(t)
	page := written
	for name, table := range map[string]string{
		"flags": flagTables(t), "limits": limitTable(t), "errors": errorTable(t),
	} {
		before, rest, begins := bytes.Cut(page, []byte("<!-- "+name+" -->\n"))
		_, after, ends := bytes.Cut(rest, []byte("<!-- end -->\n"))
		if !begins || !ends {
			t.Fatalf("docs/reference.md has no table between <!-- %s --> and <!-- end -->", name)
		}
		page = fmt.Appendf(nil, "%s<!-- %s -->\n%s\n<!-- end -->\n%s", before, name, table, after)
	}
	if bytes.Equal(page, written) {
		return
	}
	if !*update {
		t.Fatal("docs/reference.md is outdated: run make docs")
	}
	must.Do(t, os.WriteFile(reference, page, 0o644))
}

// row returns a line of a table in Markdown.
func row(cells ...string) string {
	for i, cell := range cells {
		cells[i] = strings.NewReplacer("|", `\|`, "<", "&lt;").Replace(cell)
	}
	return "| " + strings.Join(cells, " | ") + " |\n"
}

func flagTables(t *testing.T) string {
	t.Helper()
	server, _, err := (&program{}).root().Find([]string{"server"})
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	sections := 0
	server.Flags().VisitAll(func(flag *pflag.Flag) {
		if title := flagSections[flag.Name]; title != "" {
			sections++
			fmt.Fprintf(&out, "\n### %s\n\n| Flag | Default | Meaning |\n|---|---|---|\n", title)
		}
		out.WriteString(row("`--"+flag.Name+"`", defaultOf(t, flag), flag.Usage))
	})
	if sections != len(flagSections) {
		t.Errorf("%d of %d sections were found", sections, len(flagSections))
	}
	return out.String()
}

func defaultOf(t *testing.T, flag *pflag.Flag) string {
	t.Helper()
	def := strings.Trim(flag.DefValue, "[]")
	switch flag.Value.Type() {
	case "bool":
		def = map[string]string{"true": "yes", "false": "no"}[def]
	case "int64":
		bytes := must.Get(strconv.ParseInt(def, 10, 64))(t)
		def = strings.ReplaceAll(size(bytes), " ", "") // so that it can be pasted into a shell
	case "duration":
		if def != "" {
			parsed := must.Get(time.ParseDuration(def))(t)
			def = period(parsed)
		}
	}
	if def == "" || def == "0" { // --help omits them, too
		return ""
	}
	return "`" + def + "`"
}

// size writes a number of bytes with a unit: 64 MiB.
func size(bytes int64) string {
	for _, unit := range []struct {
		name  string
		bytes int64
	}{{"MiB", 1 << 20}, {"KiB", 1 << 10}} {
		if bytes > 0 && bytes%unit.bytes == 0 {
			return fmt.Sprintf("%d %s", bytes/unit.bytes, unit.name)
		}
	}
	return strconv.FormatInt(bytes, 10)
}

// grouped writes a number with commas between the thousands.
func grouped(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", grouped(n/1000), n%1000)
}

// period writes a duration for a sentence of the manual: 24h, or 30 days.
func period(d time.Duration) string {
	if day := 24 * time.Hour; d > day && d%day == 0 {
		return fmt.Sprintf("%d days", d/day)
	}
	return duration.Format(d)
}

// limitTable returns the table of limits, with figures from the constants that the program uses.
func limitTable(t *testing.T) string {
	t.Helper()
	number := func(folder, name string) string { return grouped(sourceConstant(t, folder, name)) }
	bytes := func(folder, name string) string { return size(sourceConstant(t, folder, name)) }
	kept := func(folder, name string) string { return period(time.Duration(sourceConstant(t, folder, name))) }
	const limits = "session"
	var out strings.Builder
	out.WriteString(row("What", "Limit") + "|---|---|\n")
	for _, limit := range [][2]string{
		{"session data", bytes(limits, "MaxDataBytes") + " of canonical JSON, " + number(limits, "MaxDepth") + " levels deep"},
		{"sessions per user, in each tenant with a key and outside them", number("fsm", "MaxUserSessions")},
		{"sessions evicted by one login", number("fsm", "maxEvictions")},
		{"timeouts a service key can request", "idle from twice `--touch-interval` (2 minutes by default) to " + kept(limits, "MaxIdle") + ", absolute up to " + kept(limits, "MaxAbsolute") + "; a login JWT can only shorten `--idle-timeout` and `--absolute-timeout`"},
		{`"log out everywhere"`, "rejects earlier login JWTs for " + kept(limits, "MaxAbsolute")},
		{"user ID, tenant ID, item owner", bytes(limits, "MaxUserIDBytes") + " bytes"},
		{"login issuer, subject, `sid`", bytes(limits, "MaxSubjectBytes") + " bytes each"},
		{"login method (`auth.method`)", bytes(limits, "MaxMethodBytes") + " bytes"},
		{"`writable_keys` of a session", bytes(limits, "MaxWritableKeys") + " fields, with " + bytes(limits, "MaxWritableBytes") + " in total"},
		{"`name` and `claims` of a session", bytes(limits, "MaxNameBytes") + " bytes, and " + number(limits, "MaxClaims") + " claims of " + bytes(limits, "MaxClaimBytes") + " bytes each"},
		{"`app`, `email`, `groups` of a session", bytes(limits, "MaxAppBytes") + " bytes, " + bytes(limits, "MaxEmailBytes") + " bytes, and " + number(limits, "MaxGroups") + " groups with " + bytes(limits, "MaxGroupsBytes") + " in total"},
		{"provider tokens", bytes(limits, "MaxProviderTokensBytes") + " per session; " + number("service", "maxJobs") + " refreshes at once per node"},
		{"session label", bytes(limits, "MaxLabelBytes") + " bytes"},
		{"user agent, IP address", bytes(limits, "MaxUserAgentBytes") + " and " + bytes(limits, "MaxIPBytes") + " bytes; longer values are truncated"},
		{"request", "body " + bytes("api/internal/request", "MaxBodyBytes") + " (more for several items), " + number("api/httpconn", "MaxHeaders") +
			" headers, with " + bytes("api/httpconn", "MaxHeadBytes") + " in total"},
		{"item", "key " + bytes(limits, "MaxItemKeyBytes") + " bytes, value " + bytes(limits, "MaxItemBytes") + ", TTL " + kept(limits, "MaxAbsolute")},
		{"items per request", number("api/items", "MaxItems") + ", totaling " + bytes("api/items", "MaxBodyBytes")},
		{"Redis string or hash", bytes("session", "MaxValueBytes")},
		{"impersonations", number(limits, "MaxImpersonations") + " at a time per user, and as many per staff session"},
		{"page size", number(limits, "DefaultListLimit") + " by default, at most " + number(limits, "MaxListLimit")},
		{"page size for events", number(limits, "DefaultEventLimit") + " by default, at most " + number(limits, "MaxEventLimit")},
		{"calls per batch", number("api", "maxBatchCalls")},
		{"tokens per introspection request", number(limits, "MaxIntrospect")},
		{"updates to all of a user's sessions", number("fsm", "maxPatches") + " unfinished at a time; with over " + number("fsm", "directSessions") + " sessions, they finish in the background"},
		{"login JWT", bytes("api/auth", "MaxJWTBytes")},
		{"issuer's key set (JWKS)", bytes("api/auth", "maxJWKSBytes") + ", " + number("api/auth", "maxJWKSKeys") + " keys, " + number("api/auth", "maxSameKid") + " per `kid`"},
		{"issuer's discovery document", bytes("api/auth", "maxDiscoveryBytes")},
		{"`Idempotency-Key`", number("api", "maxIdempotencyKeyBytes") + " printable ASCII characters; the newest " + number("service", "DefaultMaxIdempotences") + " are kept for " + kept("fsm", "idempotencyKept") + ", and all for at least a minute"},
		{"events", "kept for `--event-retention`, at most " + number("service", "DefaultMaxEvents")},
		{"login histories", "kept for `--event-retention`, at most " + number("fsm", "maxOldHistory") + " events across all users, on top of the event limit"},
		{"event streams", "`--max-streams` per node, " + number("service", "maxStreamsOfOne") + " per session or user; a client must reconnect and resume if " + number("service", "maxQueued") + " events are waiting or sending one takes over " + kept("api", "streamWriteTimeout")},
		{"webhooks", number("service/webhooks", "MaxWebhooks") + ", with " + number("service/webhooks", "maxFailed") + " failed events each"},
		{"audit trail", "kept " + kept("session", "AuditKept") + ", at most " + number("fsm", "maxAudits") + " recent entries and as many older administrative ones; fields are truncated to " + bytes("session", "MaxAuditTextBytes") + " bytes"},
		{"console timeline", "kept " + kept("service/timeline", "kept") + ", at most " + bytes("service/timeline", "maxRecordBytes") + " (about 600 events)"},
		{"API keys", number("session", "MaxStoredKeys") + " in the cluster, " + number("api/auth", "MaxKeys") + " in a keys file"},
		{"cluster keys", number("cluster/pki", "maxKeys")},
	} {
		out.WriteString(row(limit[0], limit[1]))
	}
	return out.String()
}

// sourceConstant returns a numeric constant that one Go file in a folder, or below it, declares. Other packages cannot use
// some of them. The case of the name does not matter, so that a constant can be exported.
func sourceConstant(t *testing.T, folder, name string) int64 {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^(?:const|\t)\s*((?i:` + name + `))\b.* = `)
	var found []*types.Const
	must.Do(t, filepath.WalkDir("../../"+folder, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "servicetest") {
			return err
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		declared := declaration.FindSubmatch(source)
		if declared == nil {
			return nil
		}
		files := token.NewFileSet()
		parsed, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		known := types.Config{Importer: onlyTime{}, IgnoreFuncBodies: true, Error: func(error) {}} // the rest of the package is missing, which constants do not need
		checked, _ := known.Check(path, files, []*ast.File{parsed}, nil)
		if c, ok := checked.Scope().Lookup(string(declared[1])).(*types.Const); ok {
			found = append(found, c)
		}
		return nil
	}))
	if len(found) != 1 {
		t.Fatalf("%s has %d constants named %s", folder, len(found), name)
	}
	value, exact := constant.Int64Val(constant.ToInt(found[0].Val()))
	if !exact {
		t.Fatalf("%s in %s is no whole number: %s", name, folder, found[0].Val())
	}
	return value
}

// onlyTime imports the units of package time, and nothing else.
type onlyTime struct{}

func (onlyTime) Import(path string) (*types.Package, error) {
	if path != "time" {
		return nil, errors.ErrUnsupported
	}
	imported := types.NewPackage(path, path)
	for name, unit := range map[string]time.Duration{"Millisecond": time.Millisecond, "Second": time.Second, "Minute": time.Minute, "Hour": time.Hour} {
		imported.Scope().Insert(types.NewConst(token.NoPos, imported, name, types.Typ[types.UntypedInt], constant.MakeInt64(int64(unit))))
	}
	imported.MarkComplete()
	return imported, nil
}

// noSessions is enough for a server that only serves /errors/.
type noSessions struct{ api.Sessions }

func (noSessions) Index() session.Index { return session.Index{} }

// errorTable returns the codes that docs/openapi.yaml names, with the explanations that a node gives under /errors/.
func errorTable(t *testing.T) string {
	t.Helper()
	server := must.Get(api.New(api.Config{CallConfig: api.CallConfig{NodeID: "n1"}}, api.Services{Sessions: noSessions{}}, struct{ api.Cluster }{}))(t)
	var out strings.Builder
	out.WriteString(row("Status", "Code", "Meaning") + "|---|---|---|\n")
	written := make(map[string]bool)
	for _, code := range errorCode.FindAllStringSubmatch(openAPI(t).Components.Responses["Problem"].Description, -1) {
		if written[code[1]] {
			continue
		}
		written[code[1]] = true
		response := httptest.NewRecorder()
		server.Handler().ServeHTTP(response, httptest.NewRequest("GET", "/errors/"+code[1]+"/", nil))
		page := errorPage.FindStringSubmatch(response.Body.String())
		if page == nil {
			t.Fatalf("%s: %s", code[1], response.Body)
		}
		out.WriteString(row(page[1], "`"+code[1]+"`", html.UnescapeString(page[2])))
	}
	return out.String()
}

var (
	errorCode = regexp.MustCompile("`([a-z_]+)`")
	errorPage = regexp.MustCompile(`status (\d+)</p><p>(.*)</p>`)
)

type openAPIDocument struct {
	Components struct {
		Responses map[string]struct{ Description string }
	}
}

func openAPI(t *testing.T) (document openAPIDocument) {
	t.Helper()
	raw := must.Get(os.ReadFile("../../docs/openapi.yaml"))(t)
	must.Do(t, yaml.Unmarshal(raw, &document))
	return document
}
