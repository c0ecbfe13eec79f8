package api_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

func TestList_FiltersByDevice(t *testing.T) {
	n := NewNode(t, nil)
	for _, one := range []struct{ body, ip, agent string }{
		{`{"user_id":"ada","tenant_id":"t1"}`, "192.0.2.1", "Mozilla/5.0 (iPhone; CPU iPhone OS 17_0 like Mac OS X) Version/17.0 Mobile/15E148 Safari/604.1"},
		{`{"user_id":"bob","tenant_id":"t1"}`, "192.0.2.10", "curl/8.5.0"},
		{`{"user_id":"eve"}`, "2001:db8::1", "Mozilla/5.0 (X11; Linux x86_64; rv:120.0) Gecko/20100101 Firefox/120.0"},
		{`{"user_id":"ida"}`, "198.51.100.1", "Mozilla/5.0 (iPad; CPU OS 17_6 like Mac OS X) Version/17.6 Mobile/15E148 Safari/604.1"},
		{`{"user_id":"kim"}`, "198.51.100.2", ""},
	} {
		tok, id := n.Login(one.body, "Holdfast-Client-IP: "+one.ip, "Holdfast-Client-User-Agent: "+one.agent)
		if strings.Contains(one.agent, "iPhone") {
			n.Do("PATCH", "/api/sessions/by-id/"+id+"/", `{"label":"Ada's Phone"}`, Token(tok)).Want(200)
		}
	}
	for query, want := range map[string][]string{
		"":                               {"ada", "bob", "eve", "ida", "kim"},
		"?address=192.0.2.1":             {"ada"},
		"?address=192.0.2.":              {"ada", "bob"},
		"?address=192.0.2.8/29":          {"bob"},
		"?address=192.0.2":               {"ada", "bob"},
		"?address=192.0.2.1.":            {"ada"},
		"?address=198.5":                 nil,
		"?address=2001:db8":              {"eve"},
		"?address=2001:db":               nil,
		"?device=%E2%80%8B":              nil, // only an invisible character
		"?label=+":                       nil,
		"?address=2001:DB8:":             {"eve"},
		"?address=2001:db8::":            {"eve"},
		"?device=firefox+on+linux":       {"eve"},
		"?device=Safari+on+iPhone":       {"ada"},
		"?device=Safari+on+iPad":         {"ida"},
		"?device=Safari+on+iOS":          {"ada", "ida"},
		"?device=Ada%27s+Phone":          {"ada"},
		"?device=Unknown+device":         {"kim"},
		"?device=CURL":                   {"bob"},
		"?device=mozilla&address=192.0.": {"ada"},
		"?label=phone":                   {"ada"},
		"?label=ADA%27S%C2%A0ph%C3%B3ne": {"ada"}, // with a no-break space and an accent
		"?label=phone&user_id=bob":       nil,
		"?tenant_id=t1&device=mozilla":   {"ada"},
		"?tenant_id=t1&user_id=bob":      {"bob"},
	} {
		a := n.Do("GET", "/api/sessions/"+query, "", Bearer(n.Operator)).Want(200)
		var got []string
		for _, s := range a.Get("sessions").([]any) {
			got = append(got, s.(map[string]any)["user_id"].(string))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%q finds %v, want %v", query, got, want)
		}
	}
	for _, query := range []string{"?address=localhost", "?address=192.0.2.0/33"} {
		n.Do("GET", "/api/sessions/"+query, "", Bearer(n.Operator)).WantCode(400, "invalid_request")
	}
	// A backend that does not know its user must not get the sessions of all users.
	for _, query := range []string{"", "?user_id=", "?tenant_id=", "?device=firefox"} {
		n.Do("GET", "/api/sessions/"+query, "", Bearer(n.Service)).WantCode(400, "invalid_request")
	}
}

func TestList_DeviceIgnoresBorrowedNames(t *testing.T) {
	n := NewNode(t, nil)
	const blink = ") AppleWebKit/537.36 (KHTML, like Gecko) Chrome/150.0.0.0 Safari/537.36"
	const webKit = " OS 17_6 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) "
	for user, agent := range map[string]string{
		"android": "Mozilla/5.0 (Linux; Android 14; Pixel 8" + blink,
		"app":     "Mozilla/5.0 (iPhone; CPU iPhone" + webKit + "Mobile/15E148 Safari/604.1 AcmeShop/3.2",
		"axios":   "axios/1.7.2",
		"edge":    "Mozilla/5.0 (Windows NT 10.0; Win64; x64" + blink + " Edg/150.0.0.0",
		"fire":    "Fire/2.0",
		"ipad":    "Mozilla/5.0 (iPad; CPU" + webKit + "CriOS/150.0 Mobile/15E148 Safari/604.1",
		"ledger":  "Ledger/1.0",
		"mac":     "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7" + blink,
		"native":  "Harbour-iOS/3.2",
		"opera":   "Mozilla/5.0 (X11; CrOS x86_64 14541.0.0" + blink + " OPR/120.0",
	} {
		n.Login(`{"user_id":"`+user+`"}`, "Holdfast-Client-User-Agent: "+agent)
	}
	for device, want := range map[string]string{
		"Safari": "app", "saf": "app", `"safari",`: "app", "Chrome": "android ipad mac", "Edge": "edge", "Chrome OS": "opera",
		"Linux": "", "Mac": "mac", "iOS": "app ipad native", "Chrome on iPad": "ipad",
		"acme": "app", "Pixel 8": "android", "axios/1.7": "axios", "Fire": "fire", "Edg/150": "edge",
	} {
		var got []string
		for _, s := range n.Do("GET", "/api/sessions/?device="+url.QueryEscape(device), "", Bearer(n.Operator)).Want(200).Get("sessions").([]any) {
			got = append(got, s.(map[string]any)["user_id"].(string))
		}
		if slices.Sort(got); strings.Join(got, " ") != want {
			t.Errorf("%s finds %v, want %q", device, got, want)
		}
	}
}

// An unset variable, such as a guest's user ID, must not select other people's sessions.
func TestList_EmptyFilterWidensNothing(t *testing.T) {
	n := newTenantNode(t, nil)
	n.Login(`{"user_id":"u2","tenant_id":"acme","email":"kim@example.com","name":"kim"}`)
	keys := map[string]string{"service": n.Service, "tenant": n.key, "operator": n.Operator}
	for role, key := range keys {
		for _, query := range []string{
			"user_id=", "user_id", "userId=", "user_id=&tenant_id=acme", "user_id=&search=u", "user_id=&email=",
			"tenant_id=acme&address=", "tenant_id=acme&device=", "tenant_id=acme&label=",
		} {
			if a := n.Do("GET", "/api/sessions/?"+query, "", Bearer(key)); a.Status != 400 {
				t.Errorf("%s key, %s: status %d", role, query, a.Status)
			}
		}
		for _, person := range []string{"email=kim@example.com&user_id=", "name=kim&user_id=", "user_id=u2"} {
			a := n.Do("GET", "/api/sessions/?tenant_id=&address=&device=&label=&"+person, "", Bearer(key)).Want(200)
			if found := a.Get("sessions").([]any); len(found) != 1 {
				t.Errorf("%s key, %s: %d sessions", role, person, len(found))
			}
		}
	}
	for _, path := range []string{"/api/sessions/?tenant_id=", "/api/users/?tenant_id="} {
		n.Do("GET", path, "", Bearer(n.Operator)).WantCode(400, "invalid_request")
		n.Do("GET", path, "", Bearer(n.key)).Want(200) // the key selects the tenant
	}
	for _, path := range []string{
		"/api/items/acme/?owner=", "/api/history/?user_id=", "/api/history/?user_id=u1&session_id=",
		"/api/events/?user_id=", "/api/events/?session_id=", "/api/events/?type=",
	} {
		n.Do("GET", path, "", Bearer(n.key)).WantCode(400, "invalid_request")
	}
	n.Do("GET", "/api/sessions/", "", Bearer(n.key), "Holdfast-Session: ").WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/?user_id=", "", Bearer(n.key), Beside(n.own.token)).Want(200)
	n.Do("GET", "/api/sessions/", "", Bearer(n.key)).Want(200)
}

func TestList_FindsByEmailAndName(t *testing.T) {
	n := NewNode(t, nil)
	n.Login(`{"user_id":"u1","email":"Kim+a@example.com","name":"kim"}`)
	n.Login(`{"user_id":"u2","email":"kim+a@example.com","name":"Émile","tenant_id":"t1"}`, "Holdfast-Client-IP: 192.0.2.2")
	n.Login(`{"user_id":"u3","email":"\u212aim+a@example.com","name":"\u212aim"}`) // the Kelvin sign
	n.Login(`{"user_id":"kim"}`)
	for query, want := range map[string][]string{
		"email=KIM%2Ba@example.com":                   {"u1", "u2"},
		"email=kim%2Ba@example.com&name=kim":          {"u1"},
		"email=kim%2Ba@example.com&tenant_id=t1":      {"u2"},
		"email=kim%2Ba@example.com&user_id=u1":        {"u1"},
		"email=kim%2Ba@example.com&address=192.0.2.2": {"u2"},
		"email=kim%2Ba@example":                       nil,
		"email=@example.com":                          nil,
		"email=kim":                                   nil,
		"name=KIM":                                    {"u1"},
		"name=%E2%84%AAIM":                            {"u3"},
		"name=%C3%89MILE":                             {"u2"},
		"name=%C3%A9mile":                             nil,
	} {
		for _, key := range []string{n.Service, n.Operator} {
			var got []string
			for _, s := range n.Do("GET", "/api/sessions/?"+query, "", Bearer(key)).Want(200).Get("sessions").([]any) {
				got = append(got, s.(map[string]any)["user_id"].(string))
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("%q finds %v, want %v", query, got, want)
			}
		}
	}
	for _, query := range []string{"email=", "name", "name=&user_id=u1", "name=a&name=b"} {
		n.Do("GET", "/api/sessions/?"+query, "", Bearer(n.Operator)).WantCode(400, "invalid_request")
	}
}

func TestSearch_FindsAListOfAddresses(t *testing.T) {
	n := newTenantNode(t, nil)
	n.Login(`{"user_id":"kim","email":"Kim@example.com","name":"kim"}`)
	n.Login(`{"user_id":"ada","email":"ada@example.com","tenant_id":"acme"}`)
	n.Login(`{"user_id":"kelvin","email":"\u212aim@example.com"}`)
	const both = `{"emails":["kim@example.com","ADA@example.com","nobody@example.com"]`
	for _, c := range []struct {
		key, body string
		want      []string
	}{
		{n.Operator, both + `}`, []string{"ada", "kim"}},
		{n.Service, both + `,"name":"KIM"}`, []string{"kim"}},
		{n.key, both + `}`, []string{"ada"}},
	} {
		var got []string
		for _, s := range n.Do("POST", "/api/sessions/search/", c.body, Bearer(c.key)).Want(200).Get("sessions").([]any) {
			got = append(got, s.(map[string]any)["user_id"].(string))
		}
		if slices.Sort(got); !slices.Equal(got, c.want) {
			t.Errorf("%s finds %v, want %v", c.body, got, c.want)
		}
	}
	for _, body := range []string{`{}`, `{"emails":[]}`, `{"emails":[""]}`, `{"emails":[` + strings.Repeat(`"a",`, session.MaxSearchedEmails) + `"a"]}`} {
		n.Do("POST", "/api/sessions/search/", body, Bearer(n.Operator)).WantCode(400, "invalid_request")
	}
	n.Do("POST", "/api/sessions/search/", both+`}`, Bearer(n.Service), Beside(n.own.token)).WantCode(403, "forbidden")
}

func TestSearch_HonorsTheFiltersOfAList(t *testing.T) {
	n := newTenantNode(t, nil)
	kim := n.Do("POST", "/api/sessions/create/", `{"user_id":"kim","email":"kim@example.com","name":"kim"}`, Bearer(n.Service),
		"Holdfast-Client-IP: 203.0.113.7", "Holdfast-Client-User-Agent: Mozilla/5.0 (X11; Linux) Firefox/140.0").Want(201)
	id := kim.Get("session").(map[string]any)["id"].(string)
	n.Do("PATCH", "/api/sessions/by-id/"+id+"/", `{"label":"Office"}`, Token(kim.Get("token").(string))).Want(200)
	n.Login(`{"user_id":"ada","email":"ada@example.com","tenant_id":"acme"}`)
	n.Login(`{"user_id":"adam","email":"adam@example.com","tenant_id":"acme"}`)
	const body = `{"emails":["kim@example.com","ada@example.com"]}`
	for query, want := range map[string]string{
		"tenant_id=acme": "ada", "user_id=kim": "kim", "email=ada@example.com": "ada", "name=kim": "kim", "search=ad": "ada",
		"address=203.0.113.7": "kim", "device=firefox": "kim", "label=office": "kim",
		"address=203.0.113.99": "", "device=toaster": "", "label=kitchen": "",
	} {
		got := ""
		for _, s := range n.Do("POST", "/api/sessions/search/?"+query, body, Bearer(n.Service)).Want(200).Get("sessions").([]any) {
			got += s.(map[string]any)["user_id"].(string)
		}
		if got != want {
			t.Errorf("%s finds %q, want %q", query, got, want)
		}
	}
	n.Do("POST", "/api/sessions/search/?tenant_id=other", body, Bearer(n.key)).WantCode(403, "forbidden")
}

func TestSearch_HidesForeignLoginTimes(t *testing.T) {
	n := newTenantNode(t, nil)
	n.Login(`{"user_id":"ada","tenant_id":"other"}`)
	for i, c := range []struct {
		key, query string
		shown      bool
	}{
		{n.Service, "?name=x&user_id=ada&tenant_id=acme", true},
		{n.key, "?name=x", true},
		{n.key, "?name=x&user_id=ada", false},
		{addNoTenantKey(t, n.Node), "?name=x", false},
	} {
		for _, call := range [][3]string{{"GET", "/api/sessions/"}, {"POST", "/api/sessions/search/", `{"emails":["ada@example.com"]}`}} {
			got := n.Do(call[0], call[1]+c.query, call[2], Bearer(c.key)).Want(200).Get("searched_to")
			if (got != nil) != c.shown {
				t.Errorf("case %d, %s: searched_to is %v", i, call[0], got)
			}
		}
	}
}

func TestSearch_UsesTheCallersShare(t *testing.T) {
	n := newTenantNode(t, nil)
	for key, want := range map[string]session.Searcher{n.Operator: session.SearcherStaff, n.Service: session.SearcherApp, n.key: session.SearcherTenant} {
		for _, call := range [][3]string{{"GET", "/api/sessions/?name=ada"}, {"POST", "/api/sessions/search/", `{"emails":["ada@example.com"]}`}} {
			n.Do(call[0], call[1], call[2], Bearer(key)).Want(200)
			if got := n.Sessions.Searcher.Load(); got != uint32(want) {
				t.Errorf("%s used share %d, want %d", call[1], got, want)
			}
		}
	}
}

func TestList_SearchesIDsAddressesAndNames(t *testing.T) {
	n := NewNode(t, nil)
	n.Login(`{"user_id":"u1","email":"Ada@example.com"}`)
	n.Login(`{"user_id":"u2","name":"Adá Lovelace","tenant_id":"t1"}`)
	n.Login(`{"user_id":"dev|ada"}`)
	n.Login(`{"user_id":"u3","name":"Bob"}`)
	for query, want := range map[string][]string{
		"search=ADA":              {"dev|ada", "u1", "u2"},
		"search=ada&tenant_id=t1": {"u2"},
		"search=ada+love":         {"u2"},
		"search=@example.com":     {"u1"},
		"search=%E2%80%8B":        nil, // only an invisible character
	} {
		var got []string
		for _, s := range n.Do("GET", "/api/sessions/?"+query, "", Bearer(n.Operator)).Want(200).Get("sessions").([]any) {
			got = append(got, s.(map[string]any)["user_id"].(string))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%q finds %v, want %v", query, got, want)
		}
	}
	n.Do("GET", "/api/sessions/?search=", "", Bearer(n.Operator)).WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/?search=a", "", Bearer(n.Service)).WantCode(400, "invalid_request") // it would list nearly everybody
}

func TestUsers_CountedWithinKeysTenant(t *testing.T) {
	n := newTenantNode(t, nil)
	n.Login(`{"user_id":"Ada","tenant_id":"acme"}`)
	n.Login(`{"user_id":"ADA","tenant_id":"globex"}`)
	for key, count := range map[string]int{n.Service: 2, n.key: 1} {
		n.Do("GET", "/api/users/?prefix=u", "", Bearer(key)).Want(200).Has(fmt.Sprintf(`{"user_id":"u1","sessions":%d,"last_login":"`, count))
		if a := n.Do("GET", "/api/users/?prefix=ada&whole=true", "", Bearer(key)).Want(200).Has(`"Ada"`); strings.Count(a.Body, "user_id") != count {
			t.Errorf("got %s, want %d users", a.Body, count)
		}
	}
}

// A token from before a step-up still works for a while, but reads its own session with the
// login from before in every response.
func TestList_OldTokenSeesAuthBeforeStepUp(t *testing.T) {
	n := NewNode(t, nil)
	text, _ := n.Login(`{"user_id":"u1","auth":{"method":"pwd"}}`)
	old, err := session.ParseToken(text)
	if err != nil {
		t.Fatal(err)
	}
	proof := old.Proof()
	stepped, err := n.Sessions.StepUp(t.Context(), session.StepUp{
		Actor: session.Actor{Service: true, Session: &proof}, Token: old, Auth: session.Auth{Method: "otp", Time: 1},
	})
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{text: "pwd", stepped.Token.Reveal(): "otp"} {
		for _, path := range []string{"/api/sessions/", "/api/sessions/by-id/" + old.ID.String() + "/"} {
			a := n.Do("GET", path, "", Token(text)).Want(200)
			s, _ := a.Get("session").(map[string]any)
			if all, ok := a.Get("sessions").([]any); ok {
				s, _ = all[0].(map[string]any)
			}
			if auth, _ := s["auth"].(map[string]any); auth["method"] != want {
				t.Errorf("%s shows the login %v, want %s", path, auth, want)
			}
		}
	}
}

func TestList_FindsTypedAndPastedText(t *testing.T) {
	n := NewNode(t, nil)
	agent := "Mozilla/5.0 " + strings.Repeat("InApp/1 ", session.MaxUserAgentBytes/4)
	n.Login(`{"user_id":"1","name":"Łukasz Yılmaz"}`, "Holdfast-Client-IP: 192.0.2.1", "Holdfast-Client-User-Agent: "+agent)
	n.Login(`{"user_id":"2","name":"Søren Đặng","email":"s@example.com"}`, "Holdfast-Client-IP: 2001:db8::1")
	for want, filters := range map[string][]string{
		"1": {
			"search=YILMAZ", "search=lukasz", "search=Łukasz Yıl", `device="` + agent + `"`,
			"address=192.0.2.1:51234", `address= "192.0.2.1",`, "address=[::ffff:192.0.2.1]:443", "address=::ffff:192.0.2.",
		},
		"2": {"search=soren dang", "search=<s@example.com>", "address=[2001:db8::1]:443", "address=[2001:DB8::1]"},
		"":  {`search=""`, "address=192.0.2.10:1"},
	} {
		for _, filter := range filters {
			name, value, _ := strings.Cut(filter, "=")
			got := ""
			for _, s := range n.Do("GET", "/api/sessions/?"+name+"="+url.QueryEscape(value), "", Bearer(n.Operator)).Want(200).Get("sessions").([]any) {
				got += s.(map[string]any)["user_id"].(string)
			}
			if got != want {
				t.Errorf("%s finds %q, want %q", filter, got, want)
			}
		}
	}
}
