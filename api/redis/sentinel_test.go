package redis_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api/redis"
)

const (
	own    = "192.0.2.1:6379" // of the node that is asked
	second = "192.0.2.2:6379"
	third  = "192.0.2.3:6379"
)

func TestSentinel_NamesMaster(t *testing.T) {
	var ready, responds bool
	s := serve(t, func(c *redis.Config) {
		c.NodeAddr, c.Ready, c.LeaderResponds = own, func() bool { return ready }, func(context.Context) bool { return responds }
	})
	c := s.dial(t)
	for _, test := range []struct {
		name, master    string
		responds, ready bool
		ip              string // empty if the client must ask another node
	}{
		{"the leader", second, true, true, "192.0.2.2"},
		{"the leader, for a node that cannot answer reads", second, true, false, "192.0.2.2"},
		{"a leader that has just died", second, false, true, "192.0.2.1"},
		{"no leader", "", false, true, "192.0.2.1"},
		{"no leader for long", "", false, false, ""},
	} {
		ready, responds = test.ready, test.responds
		s.SetNodes(test.master, []string{second, third})
		addr, master, masters := `["`+test.ip+`" "6379"]`, `["name" "shop" "ip" "`+test.ip+`" "port" "6379" "flags" "master"`, `["name" "mymaster" "ip" "`+test.ip+`"`
		if test.ip == "" {
			addr, master, masters = "(nil)", "(error) ERR No such master with that name", "[]"
		}
		c.want(addr, "SENTINEL", "get-master-addr-by-name", "shop")
		if got := c.do("SENTINEL", "master", "shop"); !strings.HasPrefix(got, master) {
			t.Errorf("%s: MASTER answers %s", test.name, got)
		}
		if got := c.do("SENTINEL", "masters"); !strings.Contains(got, masters) {
			t.Errorf("%s: MASTERS answers %s", test.name, got)
		}
		c.want("[]", "SENTINEL", "replicas", "shop")
		c.want(`["master" (integer) 0 []]`, "ROLE")
		c.want(`[["name" "192.0.2.2:6379" "ip" "192.0.2.2" "port" "6379" "flags" "sentinel"] ["name" "192.0.2.3:6379" "ip" "192.0.2.3" "port" "6379" "flags" "sentinel"]]`,
			"SENTINEL", "sentinels", "shop")
	}
}

func TestSentinel_AnnouncesNewMaster(t *testing.T) {
	asksFor := func(name string) []string { return []string{"SENTINEL", "get-master-addr-by-name", name} }
	subscribe := []string{"SUBSCRIBE", "+switch-master"}
	for _, test := range []struct {
		client    string
		elsewhere [][]string // on another connection
		commands  [][]string
		masters   []string // in turn
		news      string   // for each name
		names     string
	}{
		{
			"Jedis asks and waits on one connection", nil,
			[][]string{asksFor("mymaster"), subscribe},
			[]string{third},
			`["message" "+switch-master" "NAME 192.0.2.2 6379 192.0.2.3 6379"]`, "holdfast mymaster",
		},
		{
			"go-redis waits on a connection of its own",
			[][]string{asksFor("shop")},
			[][]string{{"HELLO", "3"}, subscribe},
			[]string{third},
			`>["message" "+switch-master" "NAME 192.0.2.2 6379 192.0.2.3 6379"]`, "holdfast mymaster shop",
		},
		{
			"Lettuce waits for everything", nil,
			[][]string{asksFor("mymaster"), {"PSUBSCRIBE", "*"}},
			[]string{"", third},
			`["pmessage" "*" "+switch-master" "NAME 192.0.2.2 6379 192.0.2.3 6379"]`, "holdfast mymaster",
		},
		{
			"node-redis leaves out the plus sign", nil,
			[][]string{{"PSUBSCRIBE", "switch-master"}},
			[]string{third},
			`["pmessage" "switch-master" "+switch-master" "NAME 192.0.2.2 6379 192.0.2.3 6379"]`, "holdfast mymaster",
		},
		{"the same master is no news", nil, [][]string{subscribe}, []string{second, "", second}, "", ""},
		{"a client that no longer waits", nil, [][]string{subscribe, {"UNSUBSCRIBE"}}, []string{third}, "", ""},
		{
			"a name with addresses, which would send others there",
			[][]string{asksFor("mymaster 192.0.2.9 1 192.0.2.9 1"), asksFor("a\nb"), asksFor("")},
			[][]string{subscribe},
			[]string{third},
			`["message" "+switch-master" "NAME 192.0.2.2 6379 192.0.2.3 6379"]`, "holdfast mymaster",
		},
	} {
		t.Run(test.client, func(t *testing.T) {
			inFakeTime(t, func(c *redis.Config) { c.NodeAddr = own }, func(t *testing.T, s *served, p *pipes) {
				s.SetNodes(second, nil)
				for _, command := range test.elsewhere {
					p.dial(t).do(command...)
				}
				c := p.dial(t)
				for _, command := range test.commands {
					c.do(command...)
				}
				for _, master := range test.masters {
					s.SetNodes(master, nil)
				}
				synctest.Wait()
				var got, want []string
				for reply := c.do("PING"); !strings.Contains(strings.ToLower(reply), "pong"); reply = c.next() {
					got = append(got, reply)
				}
				for name := range strings.FieldsSeq(test.names) {
					want = append(want, strings.Replace(test.news, "NAME", name, 1))
				}
				if !slices.Equal(got, want) {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		})
	}
}

func TestSentinel_WildcardHostUsesLocalAddress(t *testing.T) {
	for _, addr := range []string{":6380", "[::]:6380", "0.0.0.0:6380"} {
		serve(t, func(c *redis.Config) { c.NodeAddr = addr }).dial(t).want(`["127.0.0.1" "6380"]`, "SENTINEL", "get-master-addr-by-name", "mymaster")
	}
}

// Without a leader, a node names itself. A client that has asked then must learn the leader, even if it is the same as before.
func TestSentinel_AnnouncesLeaderAfterLeaderlessQuery(t *testing.T) {
	silent := func(c *redis.Config) {
		c.NodeAddr, c.LeaderResponds = own, func(context.Context) bool { return false }
	}
	inFakeTime(t, silent, func(t *testing.T, s *served, p *pipes) {
		s.SetNodes(second, nil)
		c := p.dial(t)
		c.want(`["192.0.2.1" "6379"]`, "SENTINEL", "get-master-addr-by-name", "mymaster")
		s.SetNodes(second, nil) // between the two commands
		c.want(`["subscribe" "+switch-master" (integer) 1]`, "SUBSCRIBE", "+switch-master")
		for _, name := range []string{"holdfast", "mymaster"} {
			if got := c.next(); got != `["message" "+switch-master" "`+name+` 192.0.2.1 6379 192.0.2.2 6379"]` {
				t.Error(got)
			}
		}
	})
}

func TestSentinel_AnnouncesRecentlyQueriedNames(t *testing.T) {
	inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
		s.SetNodes(second, nil)
		c := p.dial(t)
		for i := range 40 {
			c.do("SENTINEL", "master", fmt.Sprintf("m%d", i))
		}
		c.do("SUBSCRIBE", "+switch-master")
		s.SetNodes(third, nil)
		var names []string
		for range 2 + 16 {
			names = append(names, strings.Fields(strings.Trim(c.next(), "[]"))[2])
		}
		if names[0] != `"holdfast` || names[1] != `"mymaster` || names[2] != `"m24` || names[17] != `"m39` {
			t.Errorf("%q", names)
		}
	})
}

func TestSubscribe_EndsOnRevocationOrShutdown(t *testing.T) {
	for name, end := range map[string]func(*served){
		"revoked": func(s *served) { s.keys.Revoke(password); s.CloseRevoked() },
		"shutdown": func(s *served) {
			go func() { _ = s.Shutdown(context.Background()) }()
		},
	} {
		inFakeTime(t, nil, func(t *testing.T, s *served, p *pipes) {
			c := p.dial(t)
			c.do("SUBSCRIBE", "+switch-master")
			synctest.Wait()
			began := time.Now()
			end(s)
			if _, err := c.Receive(); !errors.Is(err, io.EOF) || time.Since(began) > 100*time.Millisecond {
				t.Errorf("%s: %v after %v", name, err, time.Since(began))
			}
		})
	}
}

func TestSubscribe_AcceptsOnlySentinelChannels(t *testing.T) {
	c := serve(t, nil).dial(t)
	c.want("(error) ERR unknown command 'PSUBSCRIBE', with args beginning with: '__keyevent@0__:expired' ", "PSUBSCRIBE", "__keyevent@0__:expired")
	c.want("(error) ERR unknown command 'SUBSCRIBE', with args beginning with: 'chat' ", "SUBSCRIBE", "chat")
	for i, pattern := range []string{"switch-master", "[-+]sdown", "+slave", "+sentinel", "[-+]odown", "+slave-reconf-done"} { // of node-redis
		c.want(fmt.Sprintf(`["psubscribe" "%s" (integer) %d]`, pattern, i+1), "PSUBSCRIBE", pattern)
	}
}

// StackExchange.Redis sends these commands to a server that it shall use as a Sentinel. It knows no others there.
func TestHandshake_StackExchangeSeesSentinel(t *testing.T) {
	c := serve(t, nil).dial(t)
	c.do("SENTINEL", "MASTERS")
	if got := c.do("INFO", "replication"); !strings.Contains(got, "role:master") {
		t.Error(got)
	}
	if got := c.do("INFO", "server"); !strings.Contains(got, "redis_mode:sentinel") {
		t.Error(got)
	}
	c.want("PONG", "PING")
}
