package service_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestOpen_ReportsAllConfigErrors(t *testing.T) {
	_, err := service.Open(service.Config{SweepInterval: -1}, nil, nil)
	for _, part := range []string{"randomness", "negative", "touch-interval", "idle-timeout"} {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("%v does not name %s", err, part)
		}
	}
}

func TestDataLimit_CountsCanonicalBytes(t *testing.T) {
	m := NewLog(t, 1).Deferring(DirectSessions).Members[0]
	staff := m.Login("staff", "").Token
	for name, write := range map[string]func(data []byte) (session.Token, error){
		"create": func(data []byte) (session.Token, error) {
			create := session.Create{Actor: Service(), UserID: "alice"}
			must.Do(t, session.EachCanonical(fmt.Appendf(nil, `{"data":%s}`, data), func(_ string, value session.Canonical) error { // as the API does
				create.Data = value
				return nil
			}))
			made, err := m.Create(t.Context(), create)
			return made.Token, err
		},
		"impersonate": func(data []byte) (session.Token, error) {
			made, err := m.Impersonate(t.Context(), session.Impersonate{Actor: BackendOf(staff), UserID: "bob", Reason: "ticket 1", Data: data})
			return made.Token, err
		},
		"patch": func(data []byte) (session.Token, error) {
			token := m.Login("carol", "").Token
			_, err := m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: data})
			return token, err
		},
		"patch all sessions": func(data []byte) (session.Token, error) {
			token := m.Login("dave", "").Token
			_, err := m.PatchUser(t.Context(), session.PatchUser{Actor: Service(), UserID: "dave", Patch: data})
			return token, err
		},
	} {
		letters := session.MaxDataBytes - len(`{"a":""}`)
		token, err := write([]byte(` { "a" : "` + strings.Repeat(`\u0078`, letters) + `" } `))
		if err != nil {
			t.Errorf("%s: data at the limit, with escapes and white space: %v", name, err)
		} else if got := string(m.MustLive(token).Session.Data); got != `{"a":"`+strings.Repeat("x", letters)+`"}` {
			t.Errorf("%s: stored are %d bytes that begin with %.20s", name, len(got), got)
		}
		_, err = write([]byte(`{"a":"` + strings.Repeat("x", letters+1) + `"}`))
		if session.CodeOf(err) != session.CodePayloadTooLarge {
			t.Errorf("%s: data over the limit: %v", name, err)
		}
	}
}

func TestAsSession_MapsLogErrors(t *testing.T) {
	for _, code := range []session.Code{
		session.CodeNoLeader, session.CodeStaleNode, session.CodeOverloaded, session.CodeOutcomeUnknown,
		session.CodeDraining, session.CodeDiskLow,
	} {
		WantCode(t, service.AsSession(fmt.Errorf("propose: %w", Unavailable(code))), code)
	}
	if got := service.AsSession(Unavailable(session.CodeDiskLow)).Error(); !strings.Contains(got, "read-only") {
		t.Errorf("all writes are refused with %q", got)
	}
	for _, err := range []error{nil, context.Canceled, Unavailable("of its own")} {
		if got := service.AsSession(err); got != err {
			t.Errorf("%v became %v", err, got)
		}
	}
}
