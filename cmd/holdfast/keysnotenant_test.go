package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestKeysList_ShowsNoTenant(t *testing.T) {
	n, file := newKeyNode(t, ""), filepath.Join(t.TempDir(), "keys.json")
	for _, args := range []string{"--name office --no-tenant", "--name shop --tenant shop"} {
		said(t, append(strings.Fields("keys create --role service "+args), "--keys-file", file)...)
	}
	for format, want := range map[string]string{"table": "(no tenant)", "json": `"no_tenant": true`} {
		if _, out, _ := n.run(t, "keys", "list", "--keys-file", file, "-o", format); strings.Count(out, want) != 1 || strings.Contains(out, "u0000") {
			t.Errorf("%s: %s", format, out)
		}
	}
}

func TestKeysCreate_NoTenantInTheCluster(t *testing.T) {
	for args, want := range map[string]string{
		"--role service":                  "true [holdfast.sign-ins]",
		"--role service --namespaces a,b": "true [a b]",
		"--role service --tenant acme":    "can't be combined",
		"--role operator":                 "applies only to keys with the role",
	} {
		n := newKeyNode(t, someKeys)
		_, _, got := n.run(t, strings.Fields("keys create --name office --no-tenant "+args)...)
		if len(n.sent) > 0 {
			got = fmt.Sprintf("%v %v", n.sent[0]["no_tenant"], n.sent[0]["namespaces"])
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", args, got, want)
		}
	}
}
