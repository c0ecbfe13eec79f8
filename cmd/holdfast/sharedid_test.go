package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// Three people have the ID 4: dee and zoe in tenants with their own keys, and max everywhere else.
func TestSessions_TellUsersWithSameIDApart(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	create := func(flags string) string {
		return regexp.MustCompile(`hf\w_[\w-]{43}`).FindString(n.says(exitDone, strings.Fields("keys create "+flags)))
	}
	const service = "--role service --same-app-as dev-service --name %s --tenant %[1]s --namespaces %[1]s"
	lists, shop := create(fmt.Sprintf(service, "lists")), create(fmt.Sprintf(service, "shop"))
	support := create("--role support --name desk")
	logins := map[string][2]string{
		"dee":  {lists, `{"user_id":"4","email":"dee@example.org","name":"admin"}`},
		"zoe":  {shop, `{"user_id":"4","email":"zoe@example.org","name":"admin"}`},
		"max":  {n.Cluster.Service, `{"user_id":"4","email":"max@example.org"}`},
		"max2": {n.Cluster.Service, `{"user_id":"4","tenant_id":"club"}`},
		"Ada":  {shop, `{"user_id":"Ada"}`},
		"x|8":  {shop, `{"user_id":"x|8"}`},
		"7":    {lists, `{"user_id":"7","name":"Ada"}`},
	}
	tokens := map[string]string{}
	check := func(key, args string, code int, says, ends string) {
		t.Helper()
		for name, login := range logins {
			if tokens[name] == "" || !n.accepts(tokens[name]) {
				tokens[name] = n.logIn(login[0], login[1])
			}
		}
		said := n.says(code, strings.Fields("sessions "+args+" --key "+key))
		if !regexp.MustCompile(says).MatchString(said) {
			t.Errorf("%s: want %s in\n%s", args, says, said)
		}
		for name, token := range tokens {
			if want := !slices.Contains(strings.Fields(ends), name); n.accepts(token) != want {
				t.Errorf("%s: %s should be logged in: %t", args, name, want)
			}
		}
	}

	check(support, "list 4 --tenant-id lists", exitDone, `^.*\n.* 4 +lists .*\n$`, "")
	check(support, "list 4 --tenant-id SHOP", exitFailed, `did you mean shop\?`, "")
	check(support, "history 4 --tenant shop", exitDone, `^.*TENANT *\n.* shop *\nholdfast: the history`, "")
	check(support, "history 4", exitDone, `(?s)TENANT.* lists`, "")
	check(support, "history 4 --tenant-id shpo", exitFailed, "check the tenant's spelling", "")

	check(support, "revoke-user 4", exitDone, "in the tenants club, lists, shop and without a tenant", "dee zoe max max2")
	check(support, "revoke-user 4 --tenant lists", exitDone, `revoked 1 session\(s\) in the tenant lists`, "dee")
	check(support, "revoke-user 4 --tenant-id club -o json", exitDone, `"tenant_id": "club"`, "max2")
	check(support, "revoke-user 4 --tenant-id Lists", exitFailed, `did you mean lists\?`, "")
	check(support, "revoke-user 4 --tenant-id lists,shop", exitFailed, "4 is logged in elsewhere", "")
	check(support, "revoke-user 4 --tenant-id lists --tenant shop", exitUsage, "only once", "")
	check(support, "revoke-user 7 --tenant-id shop", exitDone, "found no sessions of 7 in the tenant shop", "")
	check(support, "revoke-user ada --tenant-id shop", exitFailed, `did you mean Ada\?`, "")
	check(support, "revoke-user ada --tenant-id club", exitDone, "found no sessions", "")
	check(support, "revoke-user Ada --tenant-id lists", exitFailed, `did you mean 7\?`, "")
	dying := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer dying.Close()
	check(support, "revoke-user 8 --tenant-id shop --addr "+dying.URL+","+n.URL, exitFailed, `(?s)too low.*did you mean 'x\|8'`, "")
	check(shop, "revoke-user 4 --tenant-id shop", exitDone, "revoked 1 ", "zoe")
	check(shop, "revoke-user 9 --tenant-id shop", exitDone, "found no sessions", "")
	check(shop, "revoke-user 4 --tenant-id lists", exitFailed, "limited to another tenant", "")

	check(support, "revoke-user --email dee@example.org", exitDone, "in the tenant lists", "dee")
	check(support, "revoke-user --email max@example.org", exitDone, `max@example.org +1 *\n 4 +club +1 *\nrevoked 2 `, "max max2")
	check(support, "revoke-user --email dee@example.org,zoe@example.org", exitDone, `4: .* lists\n4: .* shop\n`, "dee zoe")
	check(support, "revoke-user --name admin", exitFailed, "(?s)matches 2 people.*revoke-user 4 --tenant-id lists\n.*4 --tenant-id shop", "")
	check(support, "revoke-user --name admin --tenant-id shop", exitDone, "zoe@example.org", "zoe")
	check(support, "revoke-user --email dee@example.org --tenant-id shop", exitFailed, "matches nobody in the tenant shop", "")
	check(shop, "revoke-user --name admin", exitDone, "Not checked.*USER --tenant-id shop --namespaces", "zoe")
	check(shop, "revoke-user --name admin --tenant-id lists", exitFailed, "matches nobody in the tenant lists", "")

	n.says(exitDone, strings.Fields("audit --action user.logout"), `"tenant_id":"lists"`, `"tenant_has_key":false`)

	for _, namespace := range []string{"shop", "carts"} {
		n.Ask("PUT", "/api/items/"+namespace+"/a/", "Bearer "+n.Cluster.Service, "text", "Holdfast-TTL", "600", "Holdfast-Owner", "4")
	}
	operator := n.Cluster.Operator
	check(operator, "revoke-user 4 --tenant-id lsits --namespaces carts", exitFailed, "check the tenant's spelling", "")
	check(support, "revoke-user --email max@example.org", exitFailed, `in carts, shop\. .*USER --no-tenant-key --namespaces`, "max max2")
	check(operator, "revoke-user 4 --tenant-id lists --namespaces shop,carts", exitFailed, `(?s)1 item in carts\n.*in shop weren't deleted`, "dee")
	check(support, "revoke-user --email dee@example.org", exitDone, "", "dee")
	check(support, "list 4 --tenant-id shop", exitDone, "USER --tenant-id shop --namespaces", "")
	check(support, "revoke-user --email zoe@example.org", exitFailed, "USER --tenant-id shop --namespaces", "zoe")
	check(operator, "revoke-user 4 --tenant-id shop --namespaces shop", exitDone, "deleted 1 item in shop", "zoe")
}

func TestRevokeUser_AcceptsATenantWithOnlyAHistory(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	n.logIn(n.Cluster.Service, `{"user_id":"4","tenant_id":"a","name":"dee"}`)
	n.logIn(n.Cluster.Service, `{"user_id":"4","tenant_id":"b"}`)
	n.says(exitFailed, strings.Fields("sessions revoke-user --name dee"), "also has sessions in another tenant")
	n.says(exitDone, strings.Fields("sessions revoke-user 4 --tenant-id a"), "revoked 1 ")
	n.says(exitDone, strings.Fields("sessions revoke-user 4 --tenant-id a"), "revoked 0 ")
	if said := n.says(exitDone, strings.Fields("sessions history 4")); strings.Contains(said, "TENANT") {
		t.Errorf("without tenant keys, the history is\n%s", said)
	}
}

// twoApps is a cluster in which the office has the plain key, and the shop has a key for the tenant acme.
type twoApps struct {
	loneNode
	shop string
}

// createKey returns a new service key.
func (n loneNode) createKey(flags string) string {
	said := n.says(exitDone, strings.Fields("keys create --role service --same-app-as dev-service "+flags))
	return regexp.MustCompile(`hfk_[\w-]{43}`).FindString(said)
}

func startTwoApps(t *testing.T) twoApps {
	n := startLoneNode(t)
	return twoApps{n, n.createKey("--name shop --tenant acme --namespaces shop")}
}

func (n loneNode) putItem(key, namespace, owner string) {
	n.Cluster.T.Helper()
	got := n.Ask("PUT", "/api/items/"+namespace+"/"+owner+"/?owner="+owner, "Bearer "+key, "text", "Holdfast-TTL", "600")
	if got.Status >= 300 {
		n.Cluster.T.Fatal(got)
	}
}

func (n loneNode) wantItem(namespace, owner string, want bool) {
	n.Cluster.T.Helper()
	got := n.Ask("GET", "/api/items/"+namespace+"/"+owner+"/", "Bearer "+n.Cluster.Operator, "")
	if (got.Status == http.StatusOK) != want {
		n.Cluster.T.Errorf("the item of %s in %s should exist: %t", owner, namespace, want)
	}
}

// follow checks that a command fails and suggests another one, and that the other one works.
func (n loneNode) follow(command, suggested string, texts ...string) {
	n.Cluster.T.Helper()
	n.says(exitFailed, strings.Fields("sessions "+command), append(texts, " holdfast sessions "+suggested+"\n")...)
	n.says(exitDone, strings.Fields("sessions "+suggested))
}

func TestEraseUser_SparesItemsOfOtherUserWithSameID(t *testing.T) {
	t.Parallel()
	n := startTwoApps(t)
	office := n.createKey("--name office --no-tenant --namespaces office")
	n.says(exitDone, strings.Fields("keys revoke dev-service"))
	token := n.logIn(n.shop, `{"user_id":"4"}`)
	n.putItem(office, "office", "4")
	n.putItem(n.shop, "shop", "4")

	n.follow("erase-user 4 --yes --tenant-id acme --namespaces office --dry-run", "erase-user 4 --tenant-id acme --namespaces none --dry-run")
	n.says(exitFailed, strings.Fields("sessions erase-user 4 --yes --tenant-id acne --namespaces shop"), "check the tenant's spelling")
	n.follow("erase-user 4 --yes", "erase-user 4 --no-tenant-key --yes", "erase-user 4 --tenant-id acme --yes")
	n.wantItem("office", "4", false)
	n.wantItem("shop", "4", true)
	if !n.accepts(token) {
		t.Error("the shop's user was logged out")
	}
	n.says(exitDone, strings.Fields("sessions erase-user 4 --yes"), "erased 1 session, 1 item")
}

func TestEraseUser_AsksAboutItemsInDoubt(t *testing.T) {
	t.Parallel()
	n := startTwoApps(t)
	n.putItem(n.shop, "shop", "4")
	const erase = "erase-user 4 --tenant-id acme"
	n.follow(erase+" --yes", erase+" --namespaces none --yes", "also deletes the items of anybody else")
	n.wantItem("shop", "4", true)
	n.follow(erase, erase+" --namespaces shop --yes") // a job has no terminal
	n.wantItem("shop", "4", false)
}

// Next to a plain key, both apps' namespaces are in doubt. One of the printed commands must spare the office.
func TestSessions_SuggestEachNamespaceInDoubtSeparately(t *testing.T) {
	t.Parallel()
	n := startTwoApps(t)
	n.putItem(n.Cluster.Service, "office", "4")
	for verb, flags := range map[string]string{"revoke-user": "", "erase-user": " --yes"} {
		n.putItem(n.shop, "shop", "4")
		command := verb + " 4 --tenant-id acme"
		n.follow(command+flags, command+" --namespaces shop"+flags, "this person's app uses")
		n.wantItem("shop", "4", false)
		n.wantItem("office", "4", true)
	}
}

func TestRevokeUser_DeletesTheItemsOfATenantWithoutSessions(t *testing.T) {
	t.Parallel()
	n := startTwoApps(t)
	n.putItem(n.shop, "shop", "4")
	otherUser := n.logIn(n.Cluster.Service, `{"user_id":"4"}`)
	n.follow("revoke-user 4 --tenant-id acme", "revoke-user 4 --tenant-id acme --namespaces shop", "Careful: naming shop")
	n.wantItem("shop", "4", false)
	if !n.accepts(otherUser) {
		t.Error("the office's user was logged out")
	}
}

func TestRevokeUser_RevokedKeyHidesNoNamespace(t *testing.T) {
	t.Parallel()
	n := startTwoApps(t)
	support := regexp.MustCompile(`hf\w_[\w-]{43}`).FindString(n.says(exitDone, strings.Fields("keys create --role support --name desk")))
	n.says(exitDone, strings.Fields("keys revoke shop"))
	n.putItem(n.Cluster.Service, "shop", "4")
	n.logIn(n.Cluster.Service, `{"user_id":"4","email":"ada@example.com"}`)
	const revoke = "revoke-user 4 --no-tenant-key --namespaces "
	n.says(exitFailed, strings.Fields("sessions revoke-user --email ada@example.com --key "+support), revoke+"shop\n", revoke+"none\n")
	n.says(exitDone, strings.Fields("sessions "+revoke+"none --key "+support))
	n.follow(revoke+"shop --key "+support, revoke+"shop", "Ask an operator")
	n.wantItem("shop", "4", false)
}

func TestSessions_ReadOnlyTheFirstAppsPerson(t *testing.T) {
	t.Parallel()
	n := startTwoApps(t)
	n.logIn(n.shop, `{"user_id":"4"}`)
	n.logIn(n.Cluster.Service, `{"user_id":"4","tenant_id":"club"}`)
	for _, verb := range []string{"list", "history"} {
		said := n.says(exitDone, []string{"sessions", verb, "4", "--no-tenant-key"}, "club")
		if strings.Contains(said, "acme") {
			t.Errorf("%s shows the other user:\n%s", verb, said)
		}
	}
	n.says(exitUsage, strings.Fields("sessions list --no-tenant-key --label phone"), "needs a user")
}

func TestEraseUser_KnowsTheKeysFilesOfAllNodes(t *testing.T) {
	t.Parallel()
	c := nodetest.NewCluster(t, 3)
	first, third := loneNode{c.Nodes[0]}, loneNode{c.Nodes[2]}
	testkit.Eventually(t, "the newest feature level", func() bool { return c.Status(first.Node).FeatureLevel == format.KnownLevel })
	file := filepath.Join(t.TempDir(), "keys.json")
	must.Do(t, os.WriteFile(file, must.Get(os.ReadFile(c.Files.Keys()))(t), 0o600))
	shop := first.createKey("--name shop --tenant acme --namespaces shop --keys-file " + file)
	third.Stop()
	third.Args[slices.Index(third.Args, "--keys-file")+1] = file
	third.Start()
	third.AwaitReady()
	first.says(exitDone, strings.Fields("keys list"), "shop")
	third.putItem(shop, "shop", "4")
	office := first.createKey("--name office --no-tenant --namespaces office")
	first.createKey("--name blog --tenant blog --namespaces blog")
	first.says(exitDone, strings.Fields("keys revoke dev-service"))
	first.logIn(office, `{"user_id":"4"}`)

	erase := strings.Fields("sessions erase-user 4 --yes")
	first.says(exitFailed, erase, "own keys: acme)")
	first.says(exitFailed, strings.Fields("sessions revoke-user 4 --no-tenant-key --namespaces shop"), "somebody else's")
	first.says(exitDone, strings.Fields("keys revoke shop"))
	first.says(exitFailed, erase, "own keys: acme)")

	third.Stop()
	testkit.Eventually(t, "a leader", func() bool {
		return first.Ask("POST", "/api/sessions/create/", "Bearer "+office, "{}").Status == http.StatusCreated
	})
	first.says(exitFailed, erase, "n3 didn't respond")
	first.follow("erase-user 4 --no-tenant-key --yes", "erase-user 4 --no-tenant-key --namespaces none --yes", "n3 didn't respond")
	first.wantItem("shop", "4", true)
}

func TestEraseUser_KeepsNamedItemsForAnUnknownTenant(t *testing.T) {
	t.Parallel()
	n := startTwoApps(t)
	n.putItem(n.shop, "shop", "4")
	n.Ask("POST", "/api/sessions/create/", "Bearer "+n.shop, `{"user_id":"4"}`)
	const erase = "sessions erase-user 4 --yes --tenant-id acmee --namespaces shop"
	n.says(exitFailed, strings.Fields(erase), "check the tenant's spelling")
	n.wantItem("shop", "4", true)
}
