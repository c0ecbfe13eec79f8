package webhooks

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// The secret, the message and the signature are those with which libraries for Standard Webhooks are tested.
func TestSignature_MatchesStandardWebhooks(t *testing.T) {
	raw := must.Get(base64.StdEncoding.DecodeString("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"))(t)
	const want = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="
	at, body := time.Unix(1614265330, 0), []byte(`{"test": 2432232314}`)
	if got := signature([]secret{raw}, "msg_p5jXN8AQM9LWM0D4loKWxJek", at, body); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := signature([]secret{{1}, raw}, "msg_p5jXN8AQM9LWM0D4loKWxJek", at, body); !strings.HasSuffix(got, " "+want) || strings.Count(got, "v1,") != 2 {
		t.Errorf("with two secrets: %s", got)
	}
}

func TestDelivery_RequestFollowsStandardWebhooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.nodeThatLooks(true, 10*time.Second)
		w := c.hook(n, "shop")
		id := c.log.add(session.EventEvicted, "ann")
		at := session.FromStd(time.Now()).String()
		sleep(time.Minute)
		renewed, err := n.RotateSecret(t.Context(), w.ID, nil)
		if err != nil || renewed.Secret == w.Secret {
			t.Fatal(renewed, err)
		}
		sleep(time.Minute)
		c.log.add(session.EventCreated, "ann")
		sleep(25 * time.Hour)
		c.log.add(session.EventCreated, "ann")
		sleep(time.Minute)

		requests := r.all()
		if len(requests) != 3 {
			t.Fatalf("%d requests", len(requests))
		}
		first := requests[0]
		want := `{"type":"session.revoked","timestamp":"` + at + `","data":{"session_id":"` + session.ID{}.String() + `","user_id":"ann","tenant_id":"acme"}}`
		if first.Body != want || first.ID != id || first.Header.Get("Content-Type") != "application/json" || first.Header.Values("Idempotency-Key") != nil {
			t.Errorf("got %s\nwant %s\nheaders %v", first.Body, want, first.Header)
		}
		for i, texts := range [][]string{{w.Secret}, {renewed.Secret, w.Secret}, {renewed.Secret}} {
			m := requests[i]
			if got, want := m.Header.Get("webhook-signature"), signature(parsed(t, texts), m.ID, m.At, []byte(m.Body)); got != want {
				t.Errorf("request %d: %s, want %s", i, got, want)
			}
		}
	})
}

func TestSecret_ValidOneDayAfterRotation(t *testing.T) {
	for _, c := range []struct {
		name                  string
		rotations, signatures int
	}{
		{"all after two rotations", 2, 3},
		{"four after many rotations", 6, 5},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &receiver{}
				cluster := newCluster(t, map[string]*receiver{"shop": r})
				n := cluster.nodeThatLooks(false, time.Minute)
				w := cluster.hook(n, "shop")
				secrets := []string{w.Secret}
				for range c.rotations {
					sleep(time.Hour)
					renewed := must.Get(n.RotateSecret(t.Context(), w.ID, nil))(t)
					secrets = append([]string{renewed.Secret}, secrets...)
				}
				newKey := bytes.Repeat([]byte{1}, session.SealKeyLen)
				cluster.keys.Store(&[][]byte{newKey, make([]byte, session.SealKeyLen)})
				must.Do(t, n.PrepareKeyRemoval([][]byte{newKey}))
				cluster.keys.Store(&[][]byte{newKey})
				for _, want := range [][]string{secrets[:c.signatures], secrets[:1]} {
					must.Get(n.Test(t.Context(), t.Context(), w.ID))(t)
					requests := r.all()
					m := requests[len(requests)-1]
					if got := m.Header.Get("webhook-signature"); got != signature(parsed(t, want), m.ID, m.At, []byte(m.Body)) {
						t.Errorf("%d signatures, want those of the last %d secrets", len(strings.Fields(got)), len(want))
					}
					sleep(24 * time.Hour)
				}
			})
		})
	}
}

// parsed returns secrets from the form in which receivers get them.
func parsed(t *testing.T, texts []string) (secrets []secret) {
	for _, text := range texts {
		raw, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(text, "whsec_"))
		if err != nil || len(raw) < 24 || len(raw) > 64 {
			t.Fatal(text, err)
		}
		secrets = append(secrets, raw)
	}
	return secrets
}

func TestSecret_SurvivesClusterKeyRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key := func(b byte) []byte { return []byte(strings.Repeat(string(rune(b)), session.SealKeyLen)) }
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		c.keys.Store(&[][]byte{key(1)})
		n := c.node(false)
		w := c.hook(n, "shop")
		// A node removes the old key before the leader has encrypted the secret again.
		c.keys.Store(&[][]byte{key(2), key(1)})
		must.Do(t, n.PrepareKeyRemoval([][]byte{key(2)}))
		c.keys.Store(&[][]byte{key(2)})
		n.leading.Store(true)
		c.log.add(session.EventCreated, "ann")
		sleep(2 * time.Second)
		if len(r.ids("ann")) != 1 {
			t.Error("nothing was delivered after the first rotation")
		}
		// The leader does it by itself.
		c.keys.Store(&[][]byte{key(3), key(2)})
		sleep(2 * time.Second)
		c.keys.Store(&[][]byte{key(3)})
		if s := c.get(n, w.ID).Status; s.State != StateOK {
			t.Errorf("status: %+v", s)
		}
		c.keys.Store(&[][]byte{key(4)})
		if s := c.get(n, w.ID).Status; s.State != StateNoSecret || s.LastProblem == "" {
			t.Errorf("status without the key: %+v", s)
		}
		if err := n.PrepareKeyRemoval([][]byte{key(5)}); err != nil {
			t.Errorf("a secret that is lost prevents the removal of a key: %v", err)
		}
	})
}

func TestSecret_RedactedWhenPrinted(t *testing.T) {
	s := secret("0123456789abcdef")
	if s.String() != "whsec_…" || s.GoString() != "whsec_…" {
		t.Errorf("%v %#v", s, s)
	}
}

// noNetwork resolves each name to the given addresses, and only notes where it should connect.
func noNetwork(addresses ...string) (network Network, dialed *[]string) {
	dialed = new([]string)
	return Network{
		Resolve: func(context.Context, string) (all []netip.Addr, _ error) {
			for _, a := range addresses {
				all = append(all, netip.MustParseAddr(a))
			}
			return all, nil
		},
		Dial: func(_ context.Context, address netip.AddrPort) (net.Conn, error) {
			*dialed = append(*dialed, address.String())
			return nil, errors.New("connection refused")
		},
	}, dialed
}

func TestSender_DialsOnlyCheckedAddresses(t *testing.T) {
	allowed := []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}
	for _, tt := range []struct {
		url       string
		addresses []string
		want      []string
	}{
		{"https://shop.example/", []string{"127.0.0.1", "8.8.8.8", "169.254.169.254", "2606:4700::1"}, []string{"8.8.8.8:443", "[2606:4700::1]:443"}},
		{"https://shop.example:8443/", []string{"::ffff:10.1.2.3", "10.2.0.1"}, []string{"10.1.2.3:8443"}},
		{"http://shop.example/", []string{"8.8.8.8", "10.1.2.3"}, []string{"10.1.2.3:80"}},
		{"HTTP://shop.example/", []string{"8.8.8.8", "10.1.2.3"}, []string{"10.1.2.3:80"}},
		{"http://8.8.8.8/", nil, nil},
		{"https://127.0.0.1/", nil, nil},
		{"https://[::1]/", nil, nil},
	} {
		network, dialed := noNetwork(tt.addresses...)
		s := newSender(tt.url, network, allowed)
		if o := s.send(t.Context(), message{id: "1-0"}, nil); o.ok() || o.connected {
			t.Errorf("%s: %+v", tt.url, o)
		}
		s.close()
		equal(t, tt.url, *dialed, tt.want)
	}
}

func TestSender_IgnoresRedirectsAndProxies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{respond: func(_ received, h http.Header) int {
			h.Set("Location", "/other")
			return http.StatusTemporaryRedirect
		}}
		c := newCluster(t, map[string]*receiver{"shop": r})
		s := newSender("http://shop/hook", *c.network.network(), []netip.Prefix{testRange})
		defer s.close()
		if o := s.send(t.Context(), message{id: "1-0"}, nil); o.status != 307 || len(r.all()) != 1 ||
			!strings.Contains(o.problem, "redirects aren't followed") || strings.Contains(o.problem, "/other") {
			t.Errorf("%+v after %d requests", o, len(r.all()))
		}
		if s.transport.Proxy != nil {
			t.Error("the sender uses a proxy")
		}
	})
}

func TestSender_SkipsSilentAddress(t *testing.T) {
	// Each case lists the time that it takes to connect to each address.
	for _, delays := range [][]time.Duration{{time.Hour, 0}, {time.Hour, time.Hour, 0}, {10 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			shop := newCluster(t, map[string]*receiver{"shop": {}}).network.network()
			addresses := slices.Repeat(must.Get(shop.Resolve(t.Context(), "shop"))(t), len(delays))
			dialed := 0
			s := newSender("http://shop/", Network{
				Resolve: func(context.Context, string) ([]netip.Addr, error) { return addresses, nil },
				Dial: func(ctx context.Context, address netip.AddrPort) (net.Conn, error) {
					dialed++
					select {
					case <-time.After(delays[dialed-1]):
						return shop.Dial(ctx, address)
					case <-ctx.Done():
						return nil, ctx.Err()
					}
				},
			}, []netip.Prefix{testRange})
			defer s.close()
			if o := s.send(t.Context(), message{id: "1-0"}, nil); !o.ok() {
				t.Errorf("%v: %s", delays, o.problem)
			}
		})
	}
}

func TestSecret_DeliveryStartsWhenClusterKeyReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.node(false)
		c.hook(n, "shop")
		other := bytes.Repeat([]byte{1}, session.SealKeyLen)
		needed := *c.keys.Swap(&[][]byte{other})
		n.leading.Store(true)
		id := c.log.add(session.EventRevoked, "ann")
		sleep(time.Second)
		c.keys.Store(&[][]byte{other, needed[0]})
		sleep(time.Minute)
		equal(t, "ann", r.ids("ann"), []string{id})
	})
}
