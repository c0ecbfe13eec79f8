package holdfast_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/twin"
)

const (
	someKey   = "hfk_the-service-key"
	someToken = "hfs_01a2833e-4099-7d3e-b89c-be3be19ab70d.the-secret"
)

// script is a transport that returns prepared answers in order, and then repeats the last one. It stores the requests.
// It refuses the readiness checks that the client sends in the background, and does not store them.
type script struct {
	answers []func() (*http.Response, error)
	sent    []*http.Request
}

func (s *script) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/readyz" {
		return refused()
	}
	s.sent = append(s.sent, r)
	answer := s.answers[0]
	if len(s.answers) > 1 {
		s.answers = s.answers[1:]
	}
	return answer()
}

func says(status int, media, body string, header ...string) func() (*http.Response, error) {
	h := http.Header{"Content-Type": {media}}
	for i := 0; i < len(header); i += 2 {
		h.Set(header[i], header[i+1])
	}
	return func() (*http.Response, error) {
		return &http.Response{StatusCode: status, Header: h, Body: io.NopCloser(strings.NewReader(body))}, nil
	}
}

func problem(status int, code string) func() (*http.Response, error) {
	return says(status, "application/problem+json", fmt.Sprintf(`{"code":%q,"detail":"what to do"}`, code), "Retry-After", "30")
}

func refused() (*http.Response, error) {
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
}

var fine = says(200, "application/json", `{"session":{"version":2}}`, "Holdfast-Index", strings.Repeat("a", 16)+".7")

// open returns a client for three simulated nodes that return these answers in order. In a testing/synctest bubble, the
// client uses fake time.
func open(t *testing.T, answers ...func() (*http.Response, error)) (*holdfast.Client, *script) {
	t.Helper()
	s := &script{answers: answers}
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{"a.invalid", "b.invalid", "c.invalid"}, Key: someKey, Transport: s}))(t)
	t.Cleanup(hf.Close)
	return hf, s
}

func TestTransport_FailsOverWithSameIdempotencyKey(t *testing.T) {
	hf, script := open(t, refused, problem(503, "draining"), fine)
	must.Get(hf.Session(someToken).Update(t.Context(), object{"n": 1}))(t)
	hosts, keys := map[string]bool{}, map[string]bool{}
	for _, r := range script.sent {
		hosts[r.URL.Host] = true
		keys[r.Header.Get("Idempotency-Key")] = true
	}
	if len(script.sent) != 3 || len(hosts) != 3 || len(keys) != 1 || keys[""] {
		t.Errorf("%d requests to %v with keys %v", len(script.sent), hosts, keys)
	}
}

func TestTransport_DoesNotRetryRejection(t *testing.T) {
	for _, status := range []int{400, 403, 404, 409, 412, 413, 429, 500, 507} {
		hf, script := open(t, problem(status, "some_code"))
		_, err := hf.Session(someToken).Update(t.Context(), object{"n": 1})
		var failed *holdfast.Error
		if !errors.As(err, &failed) || failed.Status != status || failed.Code != "some_code" || failed.RetryAfter != 30*time.Second || errors.Is(err, holdfast.ErrUnavailable) {
			t.Errorf("got %v", err)
		}
		if len(script.sent) != 1 {
			t.Errorf("status %d: %d requests", status, len(script.sent))
		}
	}
}

func TestTransport_TimesOutWithLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hf, script := open(t, refused)
		began := time.Now()
		_, err := hf.Stats(t.Context())
		if !errors.Is(err, holdfast.ErrUnavailable) || !errors.Is(err, syscall.ECONNREFUSED) || !strings.Contains(err.Error(), "check the address") {
			t.Errorf("got %v", err)
		}
		if took := time.Since(began); took < 8*time.Second || took > 10*time.Second || len(script.sent) < 10 || len(script.sent) > 80 {
			t.Errorf("%d requests in %s", len(script.sent), took)
		}
	})
}

// silent is a transport that never answers.
type silent struct{ asked []string }

func (s *silent) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/readyz" {
		s.asked = append(s.asked, r.URL.Host)
	}
	<-r.Context().Done()
	return nil, r.Context().Err()
}

func TestTransport_LeavesSilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := &silent{}
		hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{"a", "b"}, Key: someKey, Transport: nodes}))(t)
		defer hf.Close()
		began := time.Now()
		_, err := hf.Stats(t.Context())
		wantError(t, err, holdfast.ErrUnavailable)
		if took := time.Since(began); took != 10*time.Second || nodes.asked[0] == nodes.asked[1] {
			t.Errorf("asked %v in %s", nodes.asked, took)
		}
	})
}

func TestTransport_EndsWithContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hf, _ := open(t, refused)
		ctx, cancel := context.WithCancelCause(t.Context())
		enough := errors.New("enough")
		time.AfterFunc(time.Second, func() { cancel(enough) })
		_, err := hf.Stats(ctx)
		wantError(t, err, enough)
		if errors.Is(err, holdfast.ErrUnavailable) {
			t.Errorf("%v blames the cluster", err)
		}

		quiet := must.Get(holdfast.New(holdfast.Config{Key: someKey, Transport: &silent{}}))(t)
		defer quiet.Close()
		ctx, stop := context.WithTimeout(t.Context(), time.Second)
		defer stop()
		_, err = quiet.Stats(ctx)
		wantError(t, err, context.DeadlineExceeded)
		wantError(t, err, holdfast.ErrUnavailable)
	})
}

// halfDead is a transport to several nodes. One of them never answers.
type halfDead struct{ dead string }

func (h *halfDead) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host == h.dead {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return fine()
}

// A client must stop using a node that does not answer, even if the callers always cancel before the client's own
// timeout.
func TestTransport_LeavesSilentNodeAfterCancel(t *testing.T) {
	for name, impatient := range map[string]func(context.Context) (context.Context, context.CancelFunc){
		"a deadline": func(ctx context.Context) (context.Context, context.CancelFunc) {
			return context.WithTimeout(ctx, 100*time.Millisecond)
		},
		"a browser that has gone": func(ctx context.Context) (context.Context, context.CancelFunc) {
			ctx, cancel := context.WithCancel(ctx)
			time.AfterFunc(1500*time.Millisecond, cancel)
			return ctx, cancel
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{"a", "b"}, Key: someKey, Transport: &halfDead{"a"}}))(t)
				defer hf.Close()
				hf.KeepTo("http://a")
				for _, works := range []bool{false, true, true} {
					ctx, cancel := impatient(t.Context())
					// The client itself leaves other calls after a second.
					if _, err := hf.User("ada").RevokeAll(ctx); (err == nil) != works {
						t.Errorf("got %v", err)
					}
					cancel()
				}
			})
		})
	}
}

func TestTransport_SendsOptionsAsHeaders(t *testing.T) {
	hf, script := open(t, fine)
	at := func(n int) string { return fmt.Sprintf("%s.%d", strings.Repeat("a", 16), n) }
	browser := hf.Session(someToken, holdfast.ForClient("::ffff:192.0.2.1", "Füchsin\n"), holdfast.WithIndex("rubbish"), holdfast.Strong())
	must.Get(browser.Get(t.Context(), holdfast.NoTouch()))(t)
	must.Get(hf.Session(someToken, holdfast.WithIndex(at(9))).Update(t.Context(), object{}, holdfast.IfVersion(3)))(t)
	must.Get(hf.Session(someToken).Get(t.Context()))(t)
	must.Get(hf.Session(someToken, holdfast.WithIndex(at(9))).Get(t.Context()))(t)
	want := http.Header{
		"Authorization": {"Bearer " + someKey}, "Holdfast-Session": {someToken}, "Holdfast-Client-Ip": {"192.0.2.1"},
		"Holdfast-Client-User-Agent": {"Füchsin?"}, "Holdfast-Consistency": {"strong"}, "Holdfast-Touch": {"no"},
	}
	if got := script.sent[0].Header; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	if got := script.sent[1].Header; got.Get("If-Match") != `"3"` || got.Get("Holdfast-Index") != "" {
		t.Errorf("the write says %v", got)
	}
	var indexes []string
	for _, r := range script.sent[2:] {
		indexes = append(indexes, r.Header.Get("Holdfast-Index"))
	}
	if !slices.Equal(indexes, []string{at(7), at(9)}) {
		t.Errorf("reads ask for %v", indexes)
	}
}

func TestTransport_UsesTokenWithoutKey(t *testing.T) {
	script := &script{answers: []func() (*http.Response, error){fine}}
	hf := must.Get(holdfast.New(holdfast.Config{Transport: script}))(t)
	defer hf.Close()
	must.Get(hf.Session(someToken, holdfast.ForClient("192.0.2.1", "curl")).Get(t.Context()))(t)
	if got := fmt.Sprint(script.sent[0].Header); got != "map[Authorization:[Session "+someToken+"] User-Agent:[curl] X-Forwarded-For:[192.0.2.1]]" {
		t.Errorf("sent %s", got)
	}
}

func TestTransport_ReportsWrongAddress(t *testing.T) {
	for want, answer := range map[holdfast.Code]func() (*http.Response, error){
		holdfast.CodeUnexpectedAnswer: says(404, "text/html", "<html>"),
		holdfast.CodeRedirected:       says(308, "text/html", "", "Location", "https://elsewhere.invalid/"),
	} {
		hf, script := open(t, answer)
		_, err := hf.Stats(t.Context())
		wantError(t, err, &holdfast.Error{Code: want})
		if len(script.sent) != 1 {
			t.Errorf("%s: %d requests: a key must not follow", want, len(script.sent))
		}
	}
}

func TestTransport_ExplainsProxyRejectingSlashes(t *testing.T) {
	hf, _ := open(t, says(404, "text/html", "<html>"))
	_, err := hf.Items("shop").Get(t.Context(), "a/b")
	if !errors.Is(err, &holdfast.Error{Code: holdfast.CodeUnexpectedAnswer}) || !strings.Contains(err.Error(), "AllowEncodedSlashes") {
		t.Errorf("got %v", err)
	}
}

func TestTransport_ErrorsContainNoSecrets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, answer := range []func() (*http.Response, error){
			refused, problem(401, "session_invalid"), problem(403, "forbidden"), problem(503, "no_leader"), says(502, "text/html", "<html>"),
		} {
			hf, _ := open(t, answer)
			_, err := hf.Session(someToken).Update(t.Context(), object{"password": "hunter2"})
			for _, text := range []string{fmt.Sprintf("%+v", err), fmt.Sprintf("%#v", err)} {
				if err == nil || strings.Contains(text, "the-service-key") || strings.Contains(text, "the-secret") || strings.Contains(text, "hunter2") {
					t.Errorf("got %s", text)
				}
			}
		}
	})
}

// Error trackers report each error of a chain. An application may use a token as an item's key, although it shouldn't.
func TestTransport_TimeoutOmitsURL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hf, _ := open(t, func() (*http.Response, error) {
			time.Sleep(time.Minute)
			return nil, context.DeadlineExceeded
		})
		_, err := hf.Items("resets").Get(t.Context(), "the-secret")
		wantError(t, err, context.DeadlineExceeded)
		for ; err != nil; err = errors.Unwrap(err) {
			if strings.Contains(err.Error(), "the-secret") {
				t.Errorf("got %v", err)
			}
		}
	})
}

func TestTransport_RejectsInvalidHeaderValue(t *testing.T) {
	hf, script := open(t, fine)
	_, err := hf.Session(someToken).Update(t.Context(), object{}, holdfast.IdempotencyKey("a\nb"))
	wantError(t, err, &holdfast.Error{Code: holdfast.CodeInvalidRequest})
	if len(script.sent) != 0 {
		t.Errorf("%d requests", len(script.sent))
	}
}

func TestConfig_RejectsInvalidWithoutQuotingKeys(t *testing.T) {
	for _, config := range []holdfast.Config{
		{Addresses: []string{"http://user:hfk_x@a.invalid"}},
		{Addresses: []string{"ftp://a.invalid"}},
		{Addresses: []string{"a b"}},
		{Addresses: []string{""}},
		{Addresses: []string{"http://a.invalid/api"}},
		{Key: "hfk_a\nb"},
		{Key: "hfs_x"},
	} {
		_, err := holdfast.New(config)
		if err == nil || strings.Contains(err.Error(), "hfk_x") || strings.Contains(err.Error(), "hfk_a") || strings.Contains(err.Error(), "hfs_x") {
			t.Errorf("%+v: got %v", config, err)
		}
	}
}

func TestConfig_AcceptsIPv6Zone(t *testing.T) {
	s := &script{answers: []func() (*http.Response, error){fine}}
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{"[fe80::1%eth0]:8080"}, Key: someKey, Transport: s}))(t)
	must.Get(hf.Stats(t.Context()))(t)
	if got := s.sent[0].URL.Host; got != "[fe80::1%eth0]:8080" {
		t.Errorf("asked %s", got)
	}
}

// Nodes would see no filter, and return everything that the key can reach.
func TestTransport_SendsNoListForEmptyUserOrOwner(t *testing.T) {
	hf, script := open(t, fine)
	invalid := &holdfast.Error{Code: holdfast.CodeInvalidRequest}
	wantError(t, errorOf(hf.User("").List(t.Context())), invalid)
	wantError(t, errorOf(hf.Items("shop").Keys(t.Context(), holdfast.Owner(""))), invalid)
	if len(script.sent) != 0 {
		t.Errorf("%d requests", len(script.sent))
	}
}

func TestTransport_BoundsHeaderSize(t *testing.T) {
	hf, sent := open(t, fine)
	much := strings.Repeat("0", 1_000_000)
	if _, err := hf.Session("hfs_"+much, holdfast.ForClient("", much), holdfast.WithIndex(strings.Repeat("a", 16)+"."+much+"7")).Get(t.Context()); err != nil {
		t.Fatal(err)
	}
	var head strings.Builder
	if err := sent.sent[0].Header.Write(&head); err != nil || head.Len() > 16<<10 || sent.sent[0].Header.Get("Holdfast-Session") != "malformed" {
		t.Errorf("%d bytes, %v", head.Len(), err)
	}
}

// Nodes accept login JWTs of 16 KiB, for users with many groups.
func TestTransport_SendsLongestLoginJWT(t *testing.T) {
	hf, script := open(t, fine)
	jwt := strings.Repeat("a", 16<<10)
	must.Get(hf.Login(jwt).List(t.Context()))(t)
	if got := script.sent[0].Header.Get("Authorization"); got != "Bearer "+jwt {
		t.Errorf("sent %.50s", got)
	}
}

func TestTransport_RejectsMaintenancePage(t *testing.T) {
	hf, _ := open(t, says(200, "text/html", "<html>We are back soon."))
	_, got := hf.Items("shop").Get(t.Context(), "a")
	_, set := hf.Items("shop").Set(t.Context(), "a", nil, time.Minute)
	for i, err := range []error{hf.Session(someToken).Revoke(t.Context()), got, set, hf.Items("shop").Delete(t.Context(), "a")} {
		if !errors.Is(err, &holdfast.Error{Code: holdfast.CodeUnexpectedAnswer}) {
			t.Errorf("call %d: %v", i, err)
		}
	}
}

func TestItems_KeepStrongETagBehindProxy(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Holdfast-Index", strings.Repeat("a", 16)+".7")
		w.Header().Set("ETag", `W/"7"`)
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			t.Error("the client lets the proxy compress the answer")
		}
	}))
	defer proxy.Close()
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{proxy.URL}, Key: someKey}))(t)
	defer hf.Close()
	if item, err := hf.Items("shop").Get(t.Context(), "a"); err != nil || item.ETag != `"7"` {
		t.Errorf("%+v, %v", item, err)
	}
}

// If another client rotates the token, a stream must not connect again with the old token. The cluster would consider
// that token stolen and end the session.
func TestEvents_StreamEndsAfterRotation(t *testing.T) {
	hf, sent := open(t, says(200, "text/event-stream", "id: 8-0\nevent: refreshed\ndata: {\"id\":\"8-0\",\"type\":\"rotated\"}\n\n"), problem(403, "forbidden"))
	var told []holdfast.EventType
	for event, err := range hf.Session(someToken).Events(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		told = append(told, event.Type)
	}
	if !slices.Equal(told, []holdfast.EventType{holdfast.EventRefreshed}) || len(sent.sent) != 1 {
		t.Errorf("told %v, asked %d times", told, len(sent.sent))
	}
}

func TestEvents_ResumeAfterBreakAtAnyByte(t *testing.T) {
	const message = "id: 18-0\nevent: updated\ndata: {\"id\":\"18-0\"}\n\n"
	for cut := range len(message) {
		hf, script := open(t, says(200, "text/event-stream", "id: 17-0\n\n"+message[:cut]), problem(401, "session_invalid"))
		for event, err := range hf.Session(someToken).Events(t.Context()) {
			t.Errorf("%q yields %q, %v", message[:cut], event.ID, err)
		}
		if got := script.sent[len(script.sent)-1].Header.Get("Last-Event-ID"); got != "17-0" {
			t.Errorf("%q resumes after %q", message[:cut], got)
		}
	}
}

// A frozen node reports no rotation, so the stream must reconnect while its token is still in the grace period.
func TestEvents_LeaveFrozenNodeWithinGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hf, script := open(t, nil, problem(401, "session_invalid"))
		frozen := time.Now()
		script.answers[0] = func() (*http.Response, error) {
			body, node := io.Pipe()
			context.AfterFunc(script.sent[0].Context(), func() { node.Close() })
			go func() { _, _ = io.WriteString(node, "id: 17-0\n\n") }()
			return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
		}
		for range hf.Session(someToken).Events(t.Context()) {
		}
		if took := time.Since(frozen); took <= 15*time.Second || took >= 30*time.Second {
			t.Errorf("reconnected after %s, want between a heartbeat's 15s and the grace period's 30s", took)
		}
	})
}

func TestItems_ReadOfOldKeyIncludesMove(t *testing.T) {
	const index = "aaaaaaaaaaaaaaaa.7"
	hf, script := open(t, says(201, "", "", "Holdfast-Index", index, "Holdfast-Moved", "true", "Holdfast-Session-Id", "id"))
	must.Do(t, hf.Items("shop").Move(t.Context(), "old", "id", "new", nil, time.Minute, holdfast.Owner("ada")))
	must.Get(hf.Items("shop").Get(t.Context(), "old"))(t)
	if got := script.sent[1].Header.Get("Holdfast-Index"); got != index {
		t.Errorf("the read asks for the index %q", got)
	}
}

func TestEvents_OldTokenRevokesNothing(t *testing.T) {
	cluster := twin.New(twin.Config{})
	hf := cluster.Client()
	defer hf.Close()
	old := must.Get(hf.Create(t.Context(), holdfast.NewSession{}))(t).Token
	user := hf.Session(old)
	cluster.Advance(time.Minute)
	must.Get(user.Refresh(t.Context(), holdfast.Rotate()))(t)
	cluster.Advance(time.Minute)
	for event, err := range hf.Session(old).Events(t.Context()) {
		t.Fatalf("got %v, %v", event, err)
	}
	must.Get(user.Get(t.Context()))(t)
}

func TestSetMany_RetriesWithSameIdempotencyKey(t *testing.T) {
	hf, script := open(t, problem(503, "outcome_unknown"), fine)
	must.Get(hf.Items("carts").SetMany(t.Context(), []holdfast.NewItem{{Key: "a", TTL: time.Minute}}))(t)
	first, second := script.sent[0].Header.Get("Idempotency-Key"), script.sent[1].Header.Get("Idempotency-Key")
	if first == "" || second != first {
		t.Errorf("the attempts have the keys %q and %q", first, second)
	}
}

// sickHome delays the calls to the first node that gets one. That node stays ready.
type sickHome struct {
	delay time.Duration
	home  string
}

func (s *sickHome) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/readyz" {
		return fine()
	}
	if s.home = cmp.Or(s.home, r.URL.Host); r.URL.Host == s.home {
		select {
		case <-time.After(s.delay):
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
	return fine()
}

func TestTransport_LeavesASickNode(t *testing.T) {
	three := []string{"a.invalid", "b.invalid", "c.invalid"}
	update := func(hf *holdfast.Client) (any, error) {
		return hf.Session(someToken).Update(context.Background(), map[string]any{})
	}
	logOut := func(hf *holdfast.Client) (any, error) { return hf.User("ada").RevokeAll(context.Background()) }
	for name, c := range map[string]struct {
		addresses     []string
		call          func(*holdfast.Client) (any, error)
		delay, waited time.Duration // of one call, and of ten
	}{
		"frozen":                       {three, update, time.Hour, time.Second},
		"slow":                         {three, update, 400 * time.Millisecond, 800 * time.Millisecond},
		"the only address":             {three[:1], update, 4 * time.Second, 40 * time.Second},
		"a call that waits on purpose": {three, logOut, 5 * time.Second, 50 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			hf := must.Get(holdfast.New(holdfast.Config{Addresses: c.addresses, Key: someKey, Transport: &sickHome{delay: c.delay}}))(t)
			defer hf.Close()
			home := hf.Home()
			var waited time.Duration
			for range 10 {
				began := time.Now()
				must.Get(c.call(hf))(t)
				waited += time.Since(began)
				time.Sleep(2 * time.Second)
			}
			if waited != c.waited {
				t.Errorf("%s: the calls waited %v, want %v", name, waited, c.waited)
			}
			if time.Sleep(5 * time.Minute); hf.Home() != home {
				t.Errorf("%s: the client never returns to its node", name)
			}
		})
	}
}
