package main

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

var (
	peopleSeed   = flag.Uint64("people-seed", 1, "the first seed of TestPeopleModel")
	peopleWorlds = flag.Uint64("people-worlds", 12, "how many seeds TestPeopleModel runs")
)

// Random apps share user IDs, and an operator who means one person logs them out or erases them. The model remembers who stored what,
// uses nothing of package session, and looks only at responses and data:
//
//  1. Nobody else loses anything, except in a namespace that was named and may be the person's.
//  2. After exit code 0, nothing that the command covers is left.
//  3. An erasure is refused, before any change, exactly if the cluster can't know whose the data is.
//  4. The most exact command works.
//  5. Reads tell the same people apart.
//  6. An app's own key erases only its person, in its namespaces, and its responses name nothing.
func TestPeopleModel(t *testing.T) {
	t.Parallel()
	// Each erasure waits for a second, so more worlds run at once than -parallel would allow.
	var worlds sync.WaitGroup
	running := make(chan struct{}, 12)
	for i := range *peopleWorlds {
		seed := *peopleSeed + i
		running <- struct{}{}
		worlds.Go(func() {
			defer func() { <-running }()
			t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { newPeopleWorld(t, seed).check(seed) })
		})
	}
	worlds.Wait()
}

func (w *peopleWorld) check(seed uint64) {
	var ids []*sharedID
	for i := range 16 {
		ids = append(ids, w.populate(fmt.Sprintf("%x-%d", w.rng.Uint32(), i)))
	}
	ids = append(ids, w.rareIDs(seed)...)
	closing := w.closingIDs(seed)
	for _, command := range w.retire {
		w.says(exitDone, command)
	}
	w.Server.Reload()
	w.checkBatch(ids)
	for _, id := range ids {
		id.checkReads()
		id.checkKeylessTenant()
		id.checkBareErasure()
		id.operate()
	}
	for _, id := range closing {
		id.eraseByApp()
	}
}

// modelApp is an app and the fate of its key. The first app's tenant is "".
type modelApp struct {
	tenant, fate, key    string
	listed, inUse, write []string // the namespaces of its known keys, of its valid keys, and of its items
}

type peopleWorld struct {
	loneNode
	t      *testing.T
	rng    *rand.Rand
	plain  bool // a key without limits stays valid
	apps   []modelApp
	retire [][]string // the commands that end keys, once the data is stored
}

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func newPeopleWorld(t *testing.T, seed uint64) *peopleWorld {
	w := &peopleWorld{loneNode: startLoneNode(t), t: t, rng: rand.New(rand.NewPCG(seed, 0)), plain: seed%2 == 0}
	if w.plain {
		w.apps = []modelApp{{fate: "plain", key: w.Cluster.Service, write: []string{"office", "shared"}}}
		// A revoked plain key follows the valid one, and changes nothing.
		create := strings.Fields("keys create --role service --same-app-as dev-service --name spare --keys-file")
		w.says(exitDone, append(create, w.Cluster.Files.Keys()))
		w.Server.Reload()
		w.retire = append(w.retire, []string{"keys", "revoke", "spare"})
	} else {
		w.addApp("", "valid")
		w.retire = append(w.retire, []string{"keys", "revoke", "dev-service"})
	}
	// The other apps' keys. Every 12 seeds have each shape with and without a plain key.
	shapes := []string{"", "removed", "valid valid tried", "removed revoked any", "rotated customer", "any any"}
	for i, fate := range strings.Fields(shapes[seed/2%6]) {
		if fate == "any" || fate == "customer" && !w.plain {
			fate = oneOf(w.rng, "valid", "revoked", "removed", "rotated")
		}
		w.addApp([]string{"acme", "beta", "gamma"}[i], fate)
	}
	return w
}

func (w *peopleWorld) addApp(tenant, fate string) {
	name, limit, where := cmp.Or(tenant, "office"), "--tenant="+tenant, []string(nil)
	if tenant == "" {
		limit = "--no-tenant"
	}
	if fate == "removed" || w.rng.IntN(2) == 0 {
		where = []string{"--keys-file", w.Cluster.Files.Keys()}
	}
	create := func(name string, namespaces []string) string {
		args := "keys create --role service --same-app-as dev-service --name " + name + " " + limit + " --namespaces "
		said := w.says(exitDone, append(strings.Fields(args+strings.Join(namespaces, ",")), where...))
		w.Server.Reload()
		return regexp.MustCompile(`hfk_[\w-]{43}`).FindString(said)
	}
	spaces := oneOf(w.rng, []string{name}, []string{name, "shared"})
	if fate == "tried" {
		spaces = []string{"office"}
	}
	app, revoke := modelApp{tenant, fate, create(name, spaces), spaces, spaces, spaces}, []string{"keys", "revoke", name}
	switch fate {
	case "customer": // it has a key, but the first app writes its data
		app.key, app.write = w.Cluster.Service, []string{"office"}
	case "revoked", "tried":
		app.inUse, w.retire = nil, append(w.retire, revoke)
	case "rotated":
		app.inUse, app.listed = []string{name + "2"}, append([]string{name + "2"}, spaces...)
		w.retire = append(w.retire, revoke)
		create(name+"2", app.inUse)
	case "removed": // from the keys file, so no node remembers it
		app.listed, app.inUse, w.retire = nil, nil, append(w.retire, append(revoke, where...))
	}
	w.apps = append(w.apps, app)
}

func (w *peopleWorld) anyApp(is func(modelApp) bool) bool { return slices.ContainsFunc(w.apps, is) }

func (w *peopleWorld) get(path string, into any) {
	must.Do(w.t, json.Unmarshal([]byte(w.Ask("GET", path, "Bearer "+w.Cluster.Operator, "").Body), into))
}

// erasureResult is the response for one user. It has a code if the erasure was refused.
type erasureResult struct{ Code string }

func (w *peopleWorld) erase(query string, body map[string]any, into any) {
	request := string(must.Get(json.Marshal(body))(w.t))
	response := w.Ask("POST", "/cluster/users/erase/"+query, "Bearer "+w.Cluster.Operator, request)
	must.Do(w.t, json.Unmarshal([]byte(response.Body), into))
}

// checkBatch checks that the other IDs in a list have no effect on whether an ID is refused.
func (w *peopleWorld) checkBatch(ids []*sharedID) {
	var users []string
	for _, id := range ids {
		users = append(users, id.user)
	}
	var batch struct{ Users []erasureResult }
	office := []string{"office"}
	w.erase("?dry_run", map[string]any{"user_ids": users, "tenant_id": "club", "namespaces": office}, &batch)
	for i, id := range ids {
		var alone erasureResult
		w.erase("?dry_run", map[string]any{"user_id": id.user, "tenant_id": "club", "namespaces": office}, &alone)
		id.expect(len(batch.Users) == len(ids) && batch.Users[i] == alone, "a list gets", batch, "instead of", alone)
	}
}

// belonging is something of a person: a "session", a "linked" login, an "item", or "events".
type belonging struct{ person, kind, namespace, path string }

// sharedID is a user ID, and what its people still have.
type sharedID struct {
	*peopleWorld
	user  string
	has   []belonging
	story string
}

func (w *peopleWorld) populate(user string) *sharedID {
	id, keys := &sharedID{peopleWorld: w, user: user}, map[string]bool{}
	for _, i := range w.rng.Perm(len(w.apps)) {
		app := w.apps[i]
		if app.fate == "tried" || keys[app.key] || len(keys) > 0 && w.rng.IntN(3) == 0 { // within an app, IDs are unique
			continue
		}
		keys[app.key] = true
		kinds := oneOf(w.rng, "session", "session item", "session item item", "item", "ended", "ended item", "linked", "linked item")
		if app.fate == "removed" { // without a key, only a live session shows the tenant
			kinds += " session"
		}
		for n, kind := range strings.Fields(kinds) {
			id.store(app, kind, fmt.Sprintf("%s-%d-%d", user, i, n))
		}
	}
	return id
}

// rareIDs stores what chance seldom does: in the first app, a person with only items and an ID of their own, and a person with
// only events, whose ID is shared.
func (w peopleWorld) rareIDs(seed uint64) []*sharedID {
	w.rng = rand.New(rand.NewPCG(seed, 1))
	alone, beside := &sharedID{peopleWorld: &w, user: "alone"}, &sharedID{peopleWorld: &w, user: "beside"}
	for n := range 4 {
		alone.store(w.apps[0], "item", fmt.Sprint("alone-", n))
	}
	beside.store(w.apps[0], "ended", "")
	if len(w.apps) > 1 {
		beside.store(w.apps[1], "session", "")
	}
	return []*sharedID{alone, beside}
}

func (id *sharedID) store(app modelApp, kind, name string) {
	b, key := belonging{person: app.tenant, kind: kind}, "Bearer "+app.key
	if kind != "item" {
		id.has = append(id.has, belonging{person: app.tenant, kind: "events"})
	}
	if kind == "item" || kind == "linked" && app.fate != "customer" {
		b.namespace = oneOf(id.rng, app.write...)
		headers := []string{"Holdfast-TTL", "3600"}
		if kind == "linked" {
			headers = append(headers, "Holdfast-Login", "user="+id.user)
		} else if app.tenant == "" && id.rng.IntN(3) == 0 { // from before the first app's key was limited
			b.namespace, key = "old", "Bearer "+id.Cluster.Service
		}
		b.path = "/api/items/" + b.namespace + "/" + name + "/"
		id.expect(id.Ask("PUT", b.path+"?owner="+id.user, key, "{}", headers...).Status < 300, "can't store", b)
	} else {
		body := map[string]string{"user_id": id.user, "email": id.email(app.tenant)}
		if app.fate == "customer" || app.fate == "plain" && id.rng.IntN(2) == 0 {
			body["tenant_id"] = cmp.Or(app.tenant, "club") // a tenant without a key
		}
		created := id.Ask("POST", "/api/sessions/create/", key, string(must.Get(json.Marshal(body))(id.t)))
		b.kind, b.path = "session", fmt.Sprintf("/api/sessions/by-id/%s/", created.Member(id.t, "session", "id"))
	}
	if kind == "ended" {
		id.Ask("DELETE", b.path, key, "")
	} else {
		id.has = append(id.has, b)
	}
}

func (id *sharedID) email(person string) string { return id.user + "@" + person + "app.example" }

func (id *sharedID) expect(ok bool, fault ...any) {
	id.t.Helper()
	if !ok {
		id.t.Fatalf("%sapps: %+v\nplain key: %t\n%s has %+v%s", fmt.Sprintln(fault...), id.apps, id.plain, id.user, id.has, id.story)
	}
}

// of returns the distinct values of a field, among the belongings of these kinds.
func (id *sharedID) of(kinds string, field func(belonging) string) []string {
	values := map[string]bool{}
	for _, b := range id.has {
		if strings.Contains(kinds, b.kind) {
			values[field(b)] = true
		}
	}
	return slices.Sorted(maps.Keys(values))
}

func (b belonging) whose() string { return b.person }
func (b belonging) where() string { return b.namespace }

// events returns the people who have events in a history.
func (id *sharedID) events(selector string) map[string]bool {
	var history struct {
		Events []struct {
			Tenant string `json:"tenant_id"`
		}
	}
	id.get("/api/history/?user_id="+id.user+selector, &history)
	people := map[string]bool{}
	for _, e := range history.Events {
		people[strings.TrimPrefix(e.Tenant, "club")] = true
	}
	return people
}

func (id *sharedID) isListed(space string) bool {
	return id.anyApp(func(a modelApp) bool { return slices.Contains(a.listed, space) })
}

func (id *sharedID) isInUse(space string) bool {
	return id.anyApp(func(a modelApp) bool { return slices.Contains(a.inUse, space) })
}

// suspects returns who could have written an item, for all that the cluster knows.
func (id *sharedID) suspects(space string) (people []string) {
	for _, app := range id.apps {
		couldReach := app.fate == "removed" || id.plain && !id.isInUse(space)
		if slices.Contains(app.listed, space) || app.tenant == "" && (id.plain || !id.isListed(space)) ||
			couldReach && slices.Contains(id.of("events", belonging.whose), app.tenant) {
			people = append(people, app.tenant)
		}
	}
	return people
}

// isOffLimits reports whether the keys reserve a namespace for others. A plain key may write anywhere, but not for a tenant with
// a key in the namespace of another tenant's valid key.
func (id *sharedID) isOffLimits(space, person string) bool {
	i := slices.IndexFunc(id.apps, func(a modelApp) bool { return a.tenant == person })
	own := id.apps[i].listed
	return id.isListed(space) && !slices.Contains(own, space) && (!id.plain || own != nil && id.isInUse(space))
}

func (id *sharedID) isRemoved(person string) bool {
	return id.anyApp(func(a modelApp) bool { return a.tenant == person && a.fate == "removed" })
}

// showsTenantKey reports whether the cluster has any sign of a tenant key for this ID.
func (id *sharedID) showsTenantKey() bool {
	seen := id.of("events", belonging.whose)
	return id.anyApp(func(a modelApp) bool { return a.tenant != "" && (a.listed != nil || slices.Contains(seen, a.tenant)) })
}

// offer is what a list of sessions says about items.
type offer struct {
	Offered  []string `json:"item_namespaces"`
	Doubtful []string `json:"doubtful_namespaces"`
}

// checkKeylessTenant selects a tenant that never had a key. A plain key may have written any of the items for it.
func (id *sharedID) checkKeylessTenant() {
	var list offer
	id.get("/api/sessions/?tenant_id=club&user_id="+id.user, &list)
	for _, space := range id.of("item", belonging.where) {
		offered := id.plain || !id.isListed(space)
		id.expect(slices.Contains(list.Offered, space) == offered, "club is offered", list)
		id.expect(slices.Contains(list.Doubtful, space) == (offered && id.showsTenantKey()), "club doubts", list)
	}
}

// candidates returns whom the bare ID may mean.
func (id *sharedID) candidates() []string {
	people := id.of("events", belonging.whose)
	for _, space := range id.of("item", belonging.where) {
		people = append(people, id.suspects(space)...)
	}
	slices.Sort(people)
	return slices.Compact(people)
}

// checkBareErasure uses HTTP, because the command would already stop after its own dry run.
func (id *sharedID) checkBareErasure() {
	if len(id.candidates()) > 1 {
		var got erasureResult
		id.erase("", map[string]any{"user_id": id.user}, &got)
		id.expect(got.Code == "change_refused", "an erasure of several people gets", got)
	}
}

func (id *sharedID) checkReads() {
	seen := id.of("events", belonging.whose)
	want := slices.Clone(seen)
	for _, space := range id.of("item", belonging.where) {
		if suspects := id.suspects(space); len(suspects) == 1 {
			want = append(want, suspects...)
		}
	}
	if !id.showsTenantKey() {
		want = nil
	}
	var got struct {
		People []struct {
			Tenant string `json:"tenant_id"`
		}
	}
	id.get("/api/people/?user_id="+id.user, &got)
	var listed []string
	for _, p := range got.People {
		listed = append(listed, p.Tenant)
	}
	slices.Sort(want)
	id.expect(slices.Equal(listed, slices.Compact(want)), "/api/people/ lists", got, "instead of", want)

	for _, person := range id.of("events item", belonging.whose) {
		selector := "&tenant_id=" + person
		if person == "" {
			selector = "&tenant_has_key=false"
		}
		history := id.events(selector)
		id.expect(history[person] == slices.Contains(seen, person), "the history of", selector, "has", history)
		for other := range history {
			id.expect(other == person || person == "" && id.isRemoved(other), "the history of", selector, "has", history)
		}
		var list offer
		id.get("/api/sessions/?user_id="+id.user+selector, &list)
		for _, space := range id.of("item", belonging.where) {
			offered := slices.Contains(list.Offered, space)
			id.expect(offered != id.isOffLimits(space, person) || id.isRemoved(person), selector, "offers", list)
			isSure := slices.Equal(id.suspects(space), []string{person})
			if slices.Equal(seen, id.of("session linked", belonging.whose)) { // a list doesn't read the history
				id.expect(slices.Contains(list.Doubtful, space) == (offered && !isSure), selector, "doubts", list)
			}
		}
	}
}

// run runs a command for a person, and checks that nobody else suffers. It returns whether it succeeded, and what was lost.
func (id *sharedID) run(person, command string, named []string) (done bool, lost []belonging) {
	if named != nil {
		command += " --namespaces " + strings.Join(named, ",")
	}
	env := []string{"HOLDFAST_KEY=" + id.Cluster.Operator, "HOLDFAST_ADDR=" + id.URL}
	code, out, errs := holdfast(id.t, env, strings.Fields("sessions "+command)...)
	id.story += fmt.Sprintf("\nfor %q: %s: exit code %d\n%s%s", person, command, code, out, errs)
	id.expect(code == exitDone || code == exitFailed, "the command is invalid")
	events, left := id.events(""), []belonging{}
	for _, b := range id.has {
		if b.kind == "events" && events[b.person] ||
			b.kind != "events" && id.Ask("GET", b.path, "Bearer "+id.Cluster.Operator, "").Status == http.StatusOK {
			left = append(left, b)
			continue
		}
		allowed := slices.Contains(named, b.namespace) && (!id.isOffLimits(b.namespace, person) || id.isRemoved(person))
		id.expect(b.person == person || allowed, "somebody else has lost", b)
		lost = append(lost, b)
	}
	id.has = left
	return code == exitDone, lost
}

// operate begins with a vague command, and gets more exact after each failure.
func (id *sharedID) operate() {
	person := oneOf(id.rng, id.of("events item", belonging.whose)...)
	exact, own := id.user+" --tenant-id "+person, []string(nil)
	if person == "" {
		exact = id.user + " --no-tenant-key"
	}
	for _, b := range id.has {
		if b.person == person && b.kind == "item" && !slices.Contains(own, b.namespace) {
			own = append(own, b.namespace)
		}
	}
	if own == nil {
		own = []string{"none"}
	}
	isGone := func(kinds string) bool { return !slices.Contains(id.of(kinds, belonging.whose), person) }

	if id.rng.IntN(3) == 0 {
		hasSession := !isGone("session")
		if hasSession && id.rng.IntN(3) == 0 {
			id.run(person, "revoke-user --email "+id.email(person), nil)
			id.expect(isGone("session linked"), "the person is still logged in")
		}
		// Once a removed key's last session has ended, nothing shows that it reached the namespaces of others.
		mayFail := id.isRemoved(person) && slices.ContainsFunc(own, func(s string) bool { return id.isOffLimits(s, person) })
		if everywhere := id.of("item linked", belonging.where); everywhere != nil && id.rng.IntN(2) == 0 {
			id.run(person, "revoke-user "+exact, everywhere)
		} else {
			done, _ := id.run(person, "revoke-user "+exact, own)
			id.expect(done || mayFail, "the most exact logout fails")
		}
		id.expect(isGone("session linked item") || mayFail && isGone("session linked"), "the logout has left something")
		return
	}

	doubt := false
	for _, space := range id.of("item", belonging.where) {
		suspects := id.suspects(space)
		isSure := slices.Equal(suspects, []string{person})
		doubt = doubt || !isSure && (slices.Contains(suspects, person) || !id.isOffLimits(space, person))
	}
	for _, space := range id.of("item", belonging.where) {
		if id.isOffLimits(space, person) && !id.isRemoved(person) {
			done, lost := id.run(person, "erase-user --yes "+exact, []string{space})
			id.expect(!done && lost == nil, "an erasure has accepted another app's namespace")
		}
	}
	if harmless := oneOf(id.rng, "--dry-run", "--yes --tenant-id ACME", ""); harmless != "" {
		done, lost := id.run(person, "erase-user "+id.user+" "+harmless, nil)
		id.expect(lost == nil && (done || harmless != "--dry-run"), "the command has failed, or deleted", lost)
		if strings.HasSuffix(harmless, "ACME") && slices.Contains(id.of("session", belonging.whose), "acme") {
			id.expect(!done && strings.Contains(id.story, "did you mean"), "a mistyped tenant gets no suggestion")
		}
	}
	several := slices.ContainsFunc(id.candidates(), func(other string) bool { return other != person })
	for _, step := range []struct {
		who     string
		named   []string
		refused bool
	}{{id.user, nil, several}, {exact, nil, doubt}, {exact, own, false}}[id.rng.IntN(2):] {
		done, lost := id.run(person, "erase-user --yes "+step.who, step.named)
		id.expect(done != step.refused, "the erasure should be refused:", step.refused)
		if done {
			id.expect(isGone("session linked item events"), "the erasure has left something")
			return
		}
		id.expect(lost == nil, "a refused erasure has deleted", lost)
	}
}

// closingIDs stores the IDs that apps erase themselves.
func (w peopleWorld) closingIDs(seed uint64) (ids []*sharedID) {
	w.rng = rand.New(rand.NewPCG(seed, 2))
	for i := range 6 {
		ids = append(ids, w.populate(fmt.Sprint("closing-", i)))
	}
	return ids
}

// eraseByApp has an app erase the ID with its own key, whether or not that app has such a user.
func (id *sharedID) eraseByApp() {
	app := oneOf(id.rng, slices.DeleteFunc(slices.Clone(id.apps), func(a modelApp) bool {
		return a.fate != "plain" && a.fate != "valid"
	})...)
	reaches := func(space string) bool {
		ofTenant := func(a modelApp) bool { return a.tenant != "" && slices.Contains(a.inUse, space) }
		return slices.Contains(app.listed, space) || app.fate == "plain" && !id.anyApp(ofTenant)
	}
	doubt := slices.ContainsFunc(id.of("item", belonging.where), func(space string) bool {
		return reaches(space) && !slices.Equal(id.suspects(space), []string{app.tenant})
	})
	got := id.Ask("POST", "/api/users/erase/", "Bearer "+app.key, `{"user_id":"`+id.user+`"}`)
	id.story += fmt.Sprintf("\nthe app %q gets %d %s", app.tenant, got.Status, got.Body)
	if doubt {
		names := regexp.MustCompile(`\b(acme|beta|gamma|club|office|shared|old)`)
		id.expect(got.Status == http.StatusConflict && !names.MatchString(got.Body), "want a refusal without names")
	} else {
		id.expect(strings.TrimSpace(got.Body) == `{"done":true}`, "want a success without names and counts")
	}
	events := id.events("")
	for _, b := range id.has {
		isLeft := events[b.person]
		if b.kind != "events" {
			isLeft = id.Ask("GET", b.path, "Bearer "+id.Cluster.Operator, "").Status == http.StatusOK
		}
		isCovered := !doubt && b.person == app.tenant && (b.kind != "item" || reaches(b.namespace))
		id.expect(isLeft != isCovered, b, "should be erased:", isCovered)
	}
}
