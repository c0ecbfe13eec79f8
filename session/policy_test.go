package session

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestPolicy_BoundsTimeouts(t *testing.T) {
	p := DefaultPolicy()
	service, login := Actor{Service: true}, Actor{Login: &Login{UserID: "ada"}}
	for name, c := range map[string]struct {
		create         Create
		idle, absolute time.Duration
		rejected       bool
	}{
		"defaults":                 {Create{Actor: login}, time.Hour, 24 * time.Hour, false},
		"a login shortens":         {Create{Actor: login, IdleTimeout: 5 * time.Minute, AbsoluteTimeout: time.Hour}, 5 * time.Minute, time.Hour, false},
		"a login may not lengthen": {Create{Actor: login, AbsoluteTimeout: 48 * time.Hour}, 0, 0, true},
		"nor its idle time":        {Create{Actor: login, IdleTimeout: 2 * time.Hour}, 0, 0, true},
		"a service may":            {Create{Actor: service, IdleTimeout: 48 * time.Hour, AbsoluteTimeout: 96 * time.Hour}, 48 * time.Hour, 96 * time.Hour, false},
		"within the hard bounds":   {Create{Actor: service, AbsoluteTimeout: 401 * 24 * time.Hour}, 0, 0, true},
		"a short life cuts idle":   {Create{Actor: service, AbsoluteTimeout: time.Minute}, time.Minute, time.Minute, false},
		"idle below two touches":   {Create{Actor: service, IdleTimeout: time.Minute}, 0, 0, true},
		"idle beyond absolute":     {Create{Actor: service, IdleTimeout: 2 * time.Hour, AbsoluteTimeout: time.Hour}, 0, 0, true},
		"idle longer than a life":  {Create{Actor: service, IdleTimeout: 48 * time.Hour}, 0, 0, true},
		"negative absolute":        {Create{Actor: service, AbsoluteTimeout: -time.Hour}, 0, 0, true},
		"under a millisecond":      {Create{Actor: service, IdleTimeout: time.Microsecond}, 0, 0, true},
		"no part of a millisecond": {Create{Actor: service, IdleTimeout: time.Hour + 7, AbsoluteTimeout: 2*time.Hour + 9}, time.Hour, 2 * time.Hour, false},
		"a visitor shortens":       {Create{IdleTimeout: 5 * time.Minute}, 5 * time.Minute, 24 * time.Hour, false},
		"negative":                 {Create{Actor: service, IdleTimeout: -time.Hour}, 0, 0, true},
	} {
		idle, absolute, err := p.Timeouts(c.create)
		if (err != nil) != c.rejected || idle != c.idle || absolute != c.absolute {
			t.Errorf("%s: %v, %v, %v", name, idle, absolute, err)
		}
	}
}

func TestPolicy_TimeoutErrorNamesMinimum(t *testing.T) {
	_, _, err := DefaultPolicy().Timeouts(Create{IdleTimeout: time.Minute})
	if !errors.Is(err, ErrInvalidRequest) || !strings.Contains(err.Error(), "at least 2m") {
		t.Error(err)
	}
	p := DefaultPolicy()
	p.TouchInterval = time.Millisecond
	if _, _, err = p.Timeouts(Create{IdleTimeout: MinIdle - time.Millisecond}); !errors.Is(err, ErrInvalidRequest) {
		t.Errorf("an idle timeout below the hard bound: %v", err)
	}
}

// New must accept all timeouts that Policy.Timeouts returns.
func TestPolicy_TimeoutsAreValidForNew(t *testing.T) {
	p := DefaultPolicy()
	for _, c := range []Create{{}, {AbsoluteTimeout: MinIdle}, {IdleTimeout: 2 * p.TouchInterval}, {Actor: Actor{Service: true}, IdleTimeout: MaxIdle, AbsoluteTimeout: MaxAbsolute}} {
		idle, absolute, err := p.Timeouts(c)
		if err != nil {
			t.Fatal(err)
		}
		b := begin(t)
		b.Idle, b.Absolute = idle, absolute
		if _, err := New(b, noon); err != nil {
			t.Errorf("%v and %v: %v", idle, absolute, err)
		}
	}
}

func TestPolicy_ValidateReportsAllErrors(t *testing.T) {
	err := Policy{IdleTimeout: -1, AbsoluteTimeout: -2, MaxPerUser: -1, ProtectedKeys: []string{"", "\xff"}}.Validate()
	if err == nil || strings.Count(err.Error(), "\n") != 6 {
		t.Errorf("%v", err)
	}
	if err := DefaultPolicy().Validate(); err != nil {
		t.Error(err)
	}
}

func TestPolicy_FieldLimits(t *testing.T) {
	p := DefaultPolicy()
	p.ProtectedKeys, p.Writable, p.LoginWritable = []string{"roles", "can_*"}, []string{AnyKey}, []string{"theme"}
	plain, listed, closed := &Session{}, &Session{Writable: []string{"cart", "roles"}}, &Session{Writable: []string{}}
	fromLogin, staff := &Session{Auth: Auth{Method: MethodJWT}}, &Session{Writable: []string{}, Impersonator: Impersonator{UserID: "sam", SessionID: ID{1}}}
	user, backend, forwarding := Actor{}, Actor{Service: true}, Actor{Service: true, ForUser: true}
	patch := func(a Actor, s *Session, text string) error {
		return p.CheckPatch(a.Access(s), s, must.Get(ReceivedObject([]byte(text)))(t))
	}
	start := func(a Actor, own *Session, data string, carry, writable []string) error {
		_, err := p.CheckStart(a.Access(own), Canonical{[]byte(data)}, carry, &Session{Writable: writable})
		return err
	}
	for name, c := range map[string]struct{ err, want error }{
		"protected":                 {patch(user, plain, `{"roles":["admin"]}`), ErrProtectedKey},
		"protected, removed":        {patch(user, plain, `{"\u0072oles":null}`), ErrProtectedKey},
		"protected by a prefix":     {patch(user, plain, `{"can_pay":true}`), ErrProtectedKey},
		"protected name, nested":    {patch(user, plain, `{"x":{"roles":1}}`), nil},
		"protected, but listed":     {patch(user, listed, `{"roles":1}`), ErrProtectedKey},
		"listed":                    {patch(user, listed, `{"cart":1}`), nil},
		"partly listed":             {patch(user, listed, `{"cart":1,"plan":1}`), ErrProtectedKey},
		"empty list":                {patch(user, closed, `{"cart":1}`), ErrProtectedKey},
		"login, listed":             {patch(user, fromLogin, `{"theme":1}`), nil},
		"login, not listed":         {patch(user, fromLogin, `{"cart":1}`), ErrProtectedKey},
		"backend":                   {patch(backend, closed, `{"roles":[]}`), nil},
		"backend for a browser":     {patch(forwarding, closed, `{"cart":1}`), ErrProtectedKey},
		"backend for staff":         {patch(backend, staff, `{"cart":1}`), ErrImpersonated},
		"start, protected":          {start(user, nil, `{"roles":[]}`, nil, nil), ErrProtectedKey},
		"start, not listed":         {start(user, nil, `{"plan":1}`, nil, p.LoginWritable), ErrProtectedKey},
		"start, carry not listed":   {start(user, nil, "", []string{"plan"}, p.LoginWritable), ErrProtectedKey},
		"start, old session's list": {start(forwarding, closed, `{"plan":1}`, nil, nil), ErrProtectedKey},
		"start, backend":            {start(backend, nil, `{"plan":1}`, nil, []string{}), nil},
		"start, protected carry":    {start(backend, nil, "", []string{"roles"}, nil), ErrProtectedKey},
		"start, too many to carry":  {start(user, nil, "", make([]string, MaxCarryKeys+1), nil), ErrInvalidRequest},
		"start, data is no object":  {start(backend, nil, `[]`, nil, nil), ErrInvalidRequest},
		"start, no data":            {start(user, nil, "", nil, []string{}), nil},
	} {
		if !errors.Is(c.err, c.want) {
			t.Errorf("%s: got %v, want %v", name, c.err, c.want)
		}
	}
}

func TestPolicy_UsersWriteOnlyListedFields(t *testing.T) {
	plain, fromLogin := &Session{}, &Session{Auth: Auth{Method: MethodJWT}}
	staff := &Session{Impersonator: Impersonator{UserID: "sam", SessionID: ID{1}}}
	user, backend, forwarding := Actor{}, Actor{Service: true}, Actor{Service: true, ForUser: true}
	none, theme, all := []string{}, []string{"theme"}, []string{AnyKey}
	for name, c := range map[string]struct {
		general, login []string
		actor          Actor
		session        *Session
		want, remedy   string // the fields that the actor may write, and the list that a rejection names
	}{
		"no list":                   {nil, nil, user, plain, "", "--writable-keys"},
		"no list, forwarded":        {nil, nil, forwarding, plain, "", "--writable-keys"},
		"no list, login":            {nil, nil, user, fromLogin, "", "--writable-keys"},
		"no list, backend":          {nil, nil, backend, plain, "theme plan role", ""},
		"general list":              {theme, nil, user, plain, "theme", "--writable-keys"},
		"general list, login":       {theme, nil, user, fromLogin, "theme", "--writable-keys"},
		"all":                       {all, nil, user, plain, "theme plan", ""},
		"own list is narrower":      {all, nil, user, &Session{Writable: none}, "", "writable_keys"},
		"own list is wider":         {nil, nil, user, &Session{Writable: theme}, "theme", "writable_keys"},
		"own list has no pattern":   {all, nil, user, &Session{Writable: all}, "", "writable_keys"},
		"login list is narrower":    {all, none, user, fromLogin, "", "--jwt-writable-keys"},
		"login list is wider":       {theme, all, user, fromLogin, "theme plan", ""},
		"login list, other session": {nil, all, user, plain, "", "--writable-keys"},
		"impersonation":             {theme, nil, user, staff, "theme", "--writable-keys"},
		"impersonation, forwarded":  {theme, nil, forwarding, staff, "theme", "--writable-keys"},
		"impersonation, backend":    {theme, nil, backend, staff, "theme plan", ""},
	} {
		p := Policy{ProtectedKeys: []string{"role"}, Writable: c.general, LoginWritable: c.login}
		access := c.actor.Access(c.session)
		for _, field := range []string{"theme", "plan", "role"} {
			data := []byte(`{"` + field + `":1}`)
			patchErr := p.CheckPatch(access, c.session, data)
			_, startErr := p.CheckStart(access, Canonical{data}, nil, c.session)
			if want := strings.Contains(c.want, field); (patchErr == nil) != want || (startErr == nil) != want {
				t.Errorf("%s, %s: a patch got %v, and a login got %v", name, field, patchErr, startErr)
			}
			if patchErr != nil && field != "role" && !strings.Contains(patchErr.Error(), c.remedy) {
				t.Errorf("%s: %q doesn't name %s", name, patchErr, c.remedy)
			}
		}
		if slices.Contains(p.LoginList(), AnyKey) {
			t.Errorf("%s: a session would store %q", name, p.LoginList())
		}
	}
}

func TestPolicy_CarryIgnoresGeneralList(t *testing.T) {
	for _, general := range [][]string{nil, {"theme"}} {
		p, login := Policy{Writable: general}, &Session{Auth: Auth{Method: MethodJWT}}
		if _, err := p.CheckStart(new(Actor).Access(&Session{}), Canonical{}, []string{"cart"}, login); err != nil {
			t.Errorf("with the list %q: %v", general, err)
		}
	}
}

func TestOverwritten_FindsChangedField(t *testing.T) {
	for patch, want := range map[string]string{
		`{"a":1}`: "", `{"b":"x","new":1}`: "", `{"b":"y"}`: "b", `{"a":1,"d":null}`: "d", `{"b":"x","d":{"e":2}}`: "d", `{}`: "",
	} {
		if got, ok := Overwritten([]byte(`{"b":"x","d":{"e":1}}`), []byte(patch)); got != want || ok != (want != "") {
			t.Errorf("Overwritten(%s) = %q, %t; want %q", patch, got, ok, want)
		}
	}
}

func TestPolicy_TellsTheOperatorOfUnlistedFields(t *testing.T) {
	data := must.Get(CanonicalObject([]byte(`{"ada@example.com":1,"cart":1,"role":1,"theme":1}`)))(t)
	plain, listed := &Session{Data: data}, &Session{Data: data, Writable: []string{"cart"}}
	fromLogin := &Session{Data: data, Auth: Auth{Method: MethodJWT}}
	for name, c := range map[string]struct {
		policy  Policy
		session *Session
		patch   string
		fields  []string
		noList  bool
	}{
		"stored":                   {Policy{}, plain, `{"cart":2,"theme":null}`, []string{"cart", "theme"}, false},
		"not stored":               {Policy{}, plain, `{"new":1}`, nil, true},
		"stored, but no name":      {Policy{}, plain, `{"ada@example.com":2}`, nil, true},
		"protected":                {Policy{}, plain, `{"role":2}`, nil, false},
		"after a protected one":    {Policy{}, plain, `{"role":2,"theme":2}`, []string{"theme"}, false},
		"protected, with *":        {Policy{Writable: []string{AnyKey}}, plain, `{"role":2,"theme":2}`, nil, false},
		"general list":             {Policy{Writable: []string{"cart"}}, plain, `{"cart":2,"new":1,"theme":2}`, []string{"theme"}, false},
		"empty general list":       {Policy{Writable: []string{}}, plain, `{"new":1}`, nil, false},
		"own list":                 {Policy{}, listed, `{"cart":2,"new":1,"theme":2}`, []string{"theme"}, false},
		"list for logins":          {Policy{LoginWritable: []string{"cart"}}, fromLogin, `{"new":1,"theme":2}`, []string{"theme"}, false},
		"list only for the others": {Policy{LoginWritable: []string{"cart"}}, plain, `{"new":1}`, nil, true},
	} {
		c.policy.ProtectedKeys = []string{"role"}
		err := c.policy.CheckPatch(new(Actor).Access(c.session), c.session, []byte(c.patch))
		got := new(Unlisted)
		errors.As(err, &got)
		if !errors.Is(err, ErrProtectedKey) || !slices.Equal(got.Fields, c.fields) || got.NoList != c.noList {
			t.Errorf("%s: got %v, %q, and %t", name, err, got.Fields, got.NoList)
		}
	}

	forwarding := &Actor{Service: true, ForUser: true}
	_, err := Policy{}.CheckStart(forwarding.Access(listed), Canonical{}, []string{"theme"}, &Session{})
	if got, ok := errors.AsType[*Unlisted](err); !ok || !slices.Equal(got.Fields, []string{"theme"}) {
		t.Errorf("a carried field: got %#v", err)
	}
}

func TestPolicy_LoginDataNeedsNoListInTheOldSession(t *testing.T) {
	forwarding, theme := Actor{Service: true, ForUser: true}, []string{"theme"}
	for name, c := range map[string]struct {
		old, next []string
		want      error
	}{
		"only the new session has a list": {nil, theme, nil},
		"both list the field":             {theme, theme, nil},
		"the old list lacks it":           {[]string{"cart"}, theme, ErrProtectedKey},
		"the new list lacks it":           {nil, []string{"cart"}, ErrProtectedKey},
		"neither has a list":              {nil, nil, ErrProtectedKey},
	} {
		access := forwarding.Access(&Session{Writable: c.old})
		_, err := DefaultPolicy().CheckStart(access, Canonical{[]byte(`{"theme":1}`)}, nil, &Session{Writable: c.next})
		if !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
