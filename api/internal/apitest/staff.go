package apitest

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// StaffNode is a node with a support key. The user u1 has two sessions, u2 has one.
type StaffNode struct {
	*Node
	Key                  string
	Phone, Laptop, Other struct{ Token, ID string }
}

func NewStaffNode(t *testing.T) *StaffNode {
	t.Helper()
	n := &StaffNode{}
	var keys *auth.Keys
	n.Node = NewNode(t, func(cfg *api.Config) { keys, cfg.ConsoleLinks = cfg.Keys, LinkForTests })
	n.Key = n.Secret(Must(auth.AddKey(n.KeysFile, auth.Key{Name: "desk", Role: auth.RoleSupport, Created: n.Now()})))
	if err := keys.Reload(); err != nil {
		t.Fatal(err)
	}
	n.Phone.Token, n.Phone.ID = n.Login(`{"user_id":"u1","data":{"cart":"private"}}`)
	n.Laptop.Token, n.Laptop.ID = n.Login(`{"user_id":"u1","data":{"cart":"private"}}`)
	n.Other.Token, n.Other.ID = n.Login(`{"user_id":"u2"}`)
	n.Sessions.Say(n.Event(100, session.EventCreated, n.Phone.ID, "u1"))
	return n
}

// Console returns the node at an address where every request comes from this member of the staff.
func (n *Node) Console(staff auth.Staff) *Node {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { n.Server.ServeStaff(w, r, staff) }))
	server.Config.WriteTimeout = time.Nanosecond // ServeStaff must replace it
	server.Start()
	n.T.Cleanup(server.Close)
	return &Node{T: n.T, URL: server.URL, Client: n.Client}
}

// LinkForTests takes the place of the web console.
func LinkForTests(_ context.Context, key auth.Key, host string) (string, time.Time, error) {
	if key.Role == auth.RoleService {
		return "", time.Time{}, session.ErrForbidden
	}
	return "https://" + host + "/login?code=" + key.Name, time.Unix(1_800_000_000, 0).UTC(), nil
}

// People who use the console.
var (
	OperatorAda  = auth.Staff{Role: auth.RoleOperator, Person: "ada@example.com"}
	SupportAlice = auth.Staff{Role: auth.RoleSupport, Person: "alice@example.com"}
)
