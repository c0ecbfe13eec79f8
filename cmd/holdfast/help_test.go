package main

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestHelp_FitsScreenWithEssentialsFirst(t *testing.T) {
	for _, cmd := range append(commandsBelow((&program{}).root()), (&program{}).root()) {
		_, help, _ := holdfast(t, nil, append(strings.Fields(pathOf(cmd)), "--help")...)
		for line := range strings.Lines(help) {
			if isCommand := strings.HasPrefix(line, "  holdfast "); utf8.RuneCountInString(line) > helpWidth+1 && !isCommand {
				t.Errorf("%s: this line is too long: %s", cmd.CommandPath(), line)
			}
		}
	}
	for args, order := range map[string][]string{
		"--help":        {"Start here:", "  dev ", "  server ", "Sessions and access:", "Repair:", "  heal ", "Other commands:", "  version "},
		"server --help": {"Flags:", "--join ", "--http-addr ", "Node and cluster:", "--zone ", "Cookies:", "--cookie-name ", "Sessions:"},
	} {
		_, rest, _ := holdfast(t, nil, strings.Fields(args)...)
		for _, text := range order {
			var found bool
			if _, rest, found = strings.Cut(rest, text); !found {
				t.Fatalf("%s: %q is missing, or too early", args, text)
			}
		}
	}
}

func TestUnknownCommand_SuggestsEquivalentCommand(t *testing.T) {
	for typed, want := range map[string]string{
		"serve --help": "server", "help serve": "server", "serve --node-id n1": "server", "agent -dev": "server", "up": "dev|server",
		"keys delete ci": "keys revoke", "keys rm --help": "keys revoke", "keys ls": "keys list", "keys add": "keys create", "key list": "keys",
		"backup": "snapshot save", "snapshot create": "snapshot save", "restore": "snapshot restore", "logout ada": "sessions revoke-user",
		"ps": "cluster status", "members": "cluster status", "get nodes": "cluster status", "cluster info": "cluster status", "top": "cluster watch",
		"cordon n1": "cluster drain", "force-leave n1": "cluster remove", "cluster rm n1": "cluster remove", "rollout restart": "cluster restart",
		"get sessions": "sessions get", "list keys": "keys list", "delete key ci": "keys revoke", "sessions describe": "sessions get",
		"logs": "audit|events tail", "keygen": "cluster-key create", "acl token create": "keys", "ui": "console", "validate": "doctor", "prune": "cleanup",
	} {
		code, _, errs := holdfast(t, nil, strings.Fields(typed)...)
		if want = `did you mean "` + strings.ReplaceAll(want, "|", `" or "`) + `"?`; code != exitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d: %s", typed, code, errs)
		}
	}
	for _, typed := range []string{"help", "help help", "help keys", "keys --help", "help keys revoke", "dev --help", "--version", "__complete k", "__completeNoDesc keys r"} {
		if code, _, errs := holdfast(t, nil, strings.Fields(typed)...); code != exitDone {
			t.Errorf("%s: exit code %d: %s", typed, code, errs)
		}
	}
}

func TestOtherNames_BelongToCommands(t *testing.T) {
	known := make(map[string]bool)
	for _, cmd := range commandsBelow((&program{}).root()) {
		known[pathOf(cmd)], known[cmd.Name()] = true, true
	}
	for name := range otherNames {
		if !known[name] {
			t.Errorf("%s is no command", name)
		}
	}
}

func TestTenantFlag_HasTwoNamesButOneVariable(t *testing.T) {
	n := startLoneNode(t)
	n.says(exitDone, strings.Fields("keys create --role service --name shop --tenant-id shop --same-app-as dev-service"))
	shop, other := n.logIn(n.Cluster.Service, `{"user_id":"ada","tenant_id":"shop"}`), n.logIn(n.Cluster.Service, `{"user_id":"bob"}`)
	if said := n.says(exitDone, strings.Fields("keys list")) + n.says(exitDone, strings.Fields("sessions list --tenant=shop")); strings.Count(said, "shop") != 3 {
		t.Error(said)
	}
	n.says(exitUsage, strings.Fields("sessions revoke-all --yes --tenant="))
	n.says(exitDone, strings.Fields("sessions revoke-all --yes --tenant shop"))
	if n.accepts(shop) || !n.accepts(other) {
		t.Error("--tenant didn't select the tenant")
	}
	environ := []string{"HOLDFAST_TENANT=shop", "HOLDFAST_KEY=" + n.Cluster.Operator, "HOLDFAST_ADDR=" + n.URL}
	if holdfast(t, environ, "sessions", "revoke-all", "--yes"); n.accepts(other) {
		t.Error("HOLDFAST_TENANT has narrowed revoke-all")
	}
}
