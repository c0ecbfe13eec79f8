package main

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// appKey creates a service key with these limits.
func (n loneNode) appKey(name, limits string) string {
	args := "keys create --role service --same-app-as dev-service --name " + name + " " + limits
	return regexp.MustCompile(`hfk_[\w-]{43}`).FindString(n.says(exitDone, strings.Fields(args)))
}

// eraseByApp checks the status of an app's erasure, and a text in its response.
func (n loneNode) eraseByApp(key, body string, status int, text string) {
	t := n.Cluster.T
	t.Helper()
	got := n.Ask("POST", "/api/users/erase/", "Bearer "+key, body)
	if got.Status != status || !strings.Contains(got.Body, text) {
		t.Errorf("%s: got %d %s, want %d and %q", body, got.Status, got.Body, status, text)
	}
}

func (n loneNode) putOwned(key, path, owner string) {
	if got := n.Ask("PUT", path+"?owner="+owner, "Bearer "+key, "text", "Holdfast-TTL", "600"); got.Status >= 300 {
		n.Cluster.T.Fatal(got)
	}
}

func (n loneNode) hasItem(path string) bool {
	return n.Ask("GET", path, "Bearer "+n.Cluster.Operator, "").Status == http.StatusOK
}

func TestEraseByApp_RejectsWhatOnlyOperatorsMaySend(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	key := n.Cluster.Service
	token := n.logIn(key, `{"user_id":"ada"}`)
	for _, field := range []string{
		`"all_tenants":true`, `"tenant_id":"shop"`, `"tenant_has_key":false`, `"namespaces":["a"]`, `"user_ids":["ada"]`,
		`"owners":[""]`,
	} {
		n.eraseByApp(key, `{"user_id":"ada",`+field+`}`, http.StatusBadRequest, "")
	}
	n.eraseByApp(key, `{}`, http.StatusBadRequest, "user ID is missing")
	const path, body = "/api/users/erase/", `{"user_id":"ada"}`
	for name, status := range map[string]int{
		"a dry run":         n.Ask("POST", path+"?dry_run", "Bearer "+key, body).Status,
		"a token":           n.Ask("POST", path, "Session "+token, body).Status,
		"a key and a token": n.Ask("POST", path, "Bearer "+key, body, "Holdfast-Session", token).Status,
	} {
		if status/100 != 4 {
			t.Errorf("%s gets %d", name, status)
		}
	}
	if !n.accepts(token) {
		t.Error("a rejected request has logged the user out")
	}
}

func TestEraseByApp_IsAuditedWithItsKey(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	shop := n.appKey("shop-web", "--tenant shop --namespaces shop")
	n.logIn(shop, `{"user_id":"ada"}`)
	n.eraseByApp(shop, `{"user_id":"ada"}`, http.StatusOK, `{"done":true}`)
	n.eraseByApp(n.Cluster.Service, `{"user_id":"nobody"}`, http.StatusOK, `{"done":true}`)
	n.says(exitDone, strings.Fields("audit --by-key shop-web"), "user.erase", "ada")
	n.says(exitDone, strings.Fields("audit --by-key dev-service"), "user.erase", "nobody", `"tenant_has_key":false`)
}

func TestEraseByApp_OwnersReplaceTheUserID(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	key := n.appKey("shop", "--tenant shop --namespaces shop")
	n.says(exitDone, strings.Fields("keys revoke dev-service"))
	n.putOwned(key, "/api/items/shop/one/", "1")
	n.putOwned(key, "/api/items/shop/seven/", "7")
	n.eraseByApp(key, `{"user_id":"1","owners":[]}`, http.StatusOK, "")
	n.eraseByApp(key, `{"user_id":"1","owners":["7"]}`, http.StatusOK, "")
	if !n.hasItem("/api/items/shop/one/") || n.hasItem("/api/items/shop/seven/") {
		t.Error("the wrong item is gone")
	}
}

func TestEraseByApp_LeavesNamespacesOfTheTenantsOtherKeys(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	web, jobs := n.appKey("web", "--tenant shop --namespaces web"), n.appKey("jobs", "--tenant shop --namespaces jobs")
	n.says(exitDone, strings.Fields("keys revoke dev-service"))
	n.putOwned(web, "/api/items/web/k/", "ada")
	n.putOwned(jobs, "/api/items/jobs/k/", "ada")
	n.eraseByApp(web, `{"user_id":"ada"}`, http.StatusOK, "")
	if n.hasItem("/api/items/web/k/") || !n.hasItem("/api/items/jobs/k/") {
		t.Error("the wrong item is gone")
	}
}

// Deleting by owner in a shared namespace would also delete the other app's items.
func TestEraseByApp_RemedySparesSharedNamespaces(t *testing.T) {
	t.Parallel()
	n := startLoneNode(t)
	shop := n.appKey("shop", "--tenant shop --namespaces carts")
	blog := n.appKey("blog", "--tenant blog --namespaces carts")
	n.putOwned(blog, "/api/items/carts/k/", "ada")
	n.eraseByApp(shop, `{"user_id":"ada"}`, http.StatusConflict, "only in namespaces that no other app uses")
	if !n.hasItem("/api/items/carts/k/") {
		t.Error("the other app's item is gone")
	}
}

func TestEraseByApp_WorksOrSaysToRetryWhileAMemberIsDown(t *testing.T) {
	t.Parallel()
	c := nodetest.NewCluster(t, 3)
	n := loneNode{c.Leader()}
	testkit.Eventually(t, "the newest level", func() bool { return c.Status(n.Node).FeatureLevel == format.KnownLevel })
	key := n.appKey("shop", "--tenant shop --namespaces shop")
	n.says(exitDone, strings.Fields("keys revoke dev-service"))
	ada, bob := n.logIn(key, `{"user_id":"ada"}`), n.logIn(key, `{"user_id":"bob"}`)
	n.putOwned(key, "/api/items/shop/k/", "ada")
	c.Nodes[(slices.Index(c.Nodes, n.Node)+1)%3].Stop()
	n.eraseByApp(key, `{"user_id":"ada"}`, http.StatusConflict, "retry")
	n.eraseByApp(key, `{"user_id":"bob"}`, http.StatusOK, `"done":true`)
	if !n.accepts(ada) || !n.hasItem("/api/items/shop/k/") || n.accepts(bob) {
		t.Error("only bob should be erased")
	}
}
