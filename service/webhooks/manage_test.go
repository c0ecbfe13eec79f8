package webhooks

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestCreate_ValidatesSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, nil).node(false)
		for url, rejection := range map[string]string{
			"https://shop.example/hook?a=b": "", "https://8.8.8.8/": "", "http://shop.example/": "", "http://203.0.113.7:8080/": "",
			"": "form", "shop.example": "form", "https://": "form", "https:shop.example": "form", "https://a b/": "form", "https://shop.example/\n": "form",
			"ftp://shop.example/": "https://", "file:///etc/passwd": "form", "https://user:secret@shop.example/": "password", "https://shop.example/#a": "fragment",
			"https://127.0.0.1/": "loopback", "https://[::1]/": "loopback", "https://[::ffff:10.0.0.1]/": "private", "http://8.8.8.8/": "--webhook-allow",
			"https://shop.example/" + strings.Repeat("a", MaxURLBytes): "limit",
			"https://shop.example:0/":                                  "port", "https://shop.example:65536/": "port", "HTTP://8.8.8.8/": "--webhook-allow", "HTTPS://shop.example:65535/": "",
			"https://127.1/": "complete", "https://2130706433/": "complete", "https://0x7f.0X1./": "complete", "https://10.example/": "", "https://1.0xg/": "",
		} {
			w, err := n.Create(t.Context(), Settings{URL: &url}, nil)
			switch {
			case rejection == "" && (err != nil || !w.Enabled || len(w.Events) != 4):
				t.Errorf("%.60s: %+v, %v", url, w, err)
			case rejection != "" && (!errors.Is(err, session.ErrInvalidRequest) || !strings.Contains(err.Error(), rejection)):
				t.Errorf("%.60s: %v, want a refusal that mentions %q", url, err, rejection)
			}
		}
		url, long, lines := "https://shop.example/", strings.Repeat("a", MaxDescriptionBytes+1), "a\nb"
		for name, s := range map[string]Settings{
			"no url": {}, "no events": {URL: &url, Events: &[]string{}}, "unknown event": {URL: &url, Events: &[]string{"session.updated"}},
			"long description": {URL: &url, Description: &long}, "lines": {URL: &url, Description: &lines}, "tenant": {URL: &url, TenantID: &lines},
		} {
			if _, err := n.Create(t.Context(), s, nil); !errors.Is(err, session.ErrInvalidRequest) {
				t.Errorf("%s: %v", name, err)
			}
		}
		for _, id := range []string{"", "wh_", "wh_0123456789abcdef", "../config", "wh_0123456789ABCDE"} {
			if _, err := n.Get(t.Context(), id); !errors.Is(err, session.ErrNotFound) {
				t.Errorf("%q: %v", id, err)
			}
		}
	})
}

func TestCreate_LimitsNumberOfWebhooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, url := newCluster(t, nil).node(false), "https://shop.example/"
		for range MaxWebhooks {
			must.Get(n.Create(t.Context(), Settings{URL: &url}, nil))(t)
			time.Sleep(time.Millisecond)
		}
		if _, err := n.Create(t.Context(), Settings{URL: &url}, nil); !errors.Is(err, session.ErrChangeRefused) {
			t.Error(err)
		}
		all, err := n.List(t.Context())
		if err != nil || len(all) != MaxWebhooks || all[0].CreatedAt >= all[1].CreatedAt || all[0].Secret != "" {
			t.Errorf("%d webhooks, %v", len(all), err)
		}
	})
}

func TestDelivery_FiltersByTypeAndTenant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n, url := c.node(true), "http://shop/"
		c.log.add(session.EventRevoked, "before")
		w := must.Get(n.Create(t.Context(), Settings{URL: &url, Events: &[]string{SessionRevoked}}, nil))(t)
		c.log.add(session.EventCreated, "ann")
		revoked := c.log.add(session.EventRevoked, "ann")
		sleep(2 * time.Second)
		equal(t, "before", r.ids("before"), nil)
		equal(t, "ann", r.ids("ann"), []string{revoked})

		other := "other"
		must.Get(n.Update(t.Context(), w.ID, Settings{TenantID: &other}))(t)
		sleep(2 * time.Second)
		c.log.add(session.EventRevoked, "bob") // of the tenant acme
		sleep(2 * time.Second)
		equal(t, "bob", r.ids("bob"), nil)

		if tested, err := n.Test(t.Context(), t.Context(), w.ID); err != nil || !tested.OK || tested.Status != 204 {
			t.Errorf("%+v, %v", tested, err)
		}
		if all := r.all(); all[len(all)-1].Type != webhookTest {
			t.Errorf("last request: %+v", all[len(all)-1])
		}
		r.broken.Store(true)
		if tested, err := n.Test(t.Context(), t.Context(), w.ID); err != nil || tested.OK || tested.Status != 500 || tested.Problem == "" {
			t.Errorf("%+v, %v", tested, err)
		}
	})
}

func TestDelete_RemovesAllDocuments(t *testing.T) {
	for _, writesFail := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := &receiver{}
			c := newCluster(t, map[string]*receiver{"shop": r})
			var noLeader atomic.Bool
			c.documents.Fail = func(put *session.PutDocument) error {
				if put != nil && noLeader.Load() && strings.HasPrefix(put.Name, progressPrefix) {
					return session.ErrNoLeader
				}
				return nil
			}
			n := c.node(true)
			w := c.hook(n, "shop")
			c.log.add(session.EventCreated, "ann")
			sleep(2 * time.Second)
			must.Get(n.Redeliver(t.Context(), w.ID, nil))(t)
			noLeader.Store(writesFail)
			must.Do(t, n.Delete(t.Context(), w.ID))
			sleep(2 * time.Second)
			noLeader.Store(false)
			c.log.add(session.EventCreated, "ann")
			sleep(2 * time.Second)
			if left, err := c.documents.Documents(t.Context(), "", session.Consistency{}); err != nil || len(left) != 0 || len(r.all()) != 1 {
				t.Errorf("writes fail %t: %d requests; documents: %v, %v", writesFail, len(r.all()), left, err)
			}
			if err := n.Delete(t.Context(), w.ID); !errors.Is(err, session.ErrNotFound) {
				t.Error(err)
			}
		})
	}
}

// An archive of the production cluster, restored for a test, must not send events to production receivers.
func TestDelivery_DisabledInAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &receiver{}
		c := newCluster(t, map[string]*receiver{"shop": r})
		n := c.node(true)
		w := c.hook(n, "shop")
		c.log.add(session.EventCreated, "ann")
		sleep(2 * time.Second)
		must.Get(n.change(t.Context(), w.ID, func(hook *record) error { hook.Cluster++; return nil }))(t)
		sleep(2 * time.Second)
		c.log.add(session.EventCreated, "ann")
		sleep(2 * time.Second)
		if w := c.get(n, w.ID); w.Enabled || w.DisabledReason == "" || len(r.ids("ann")) != 1 {
			t.Errorf("%+v", w)
		}
		enabled := true
		if w, err := n.Update(t.Context(), w.ID, Settings{Enabled: &enabled}); err != nil || !w.Enabled {
			t.Fatal(w, err)
		}
		sleep(2 * time.Second)
		id := c.log.add(session.EventCreated, "bob")
		sleep(2 * time.Second)
		equal(t, "bob", r.ids("bob"), []string{id})
	})
}

type store = Documents

// overtaken lets another request finish just before its first write.
type overtaken struct {
	store
	by func()
}

func (o *overtaken) PutDocument(ctx context.Context, put session.PutDocument) (uint64, error) {
	o.by()
	o.by = func() {}
	return o.store.PutDocument(ctx, put)
}

func TestRetry_OverlappingAttemptsChangeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil)
		fast := c.node(false)
		url, id := c.hook(fast, "shop").URL, ""
		for i, attempt := range []func(*Engine, *session.Idempotency) (Webhook, error){
			func(e *Engine, idem *session.Idempotency) (Webhook, error) {
				return e.Create(t.Context(), Settings{URL: &url}, idem)
			},
			func(e *Engine, idem *session.Idempotency) (Webhook, error) {
				return e.RotateSecret(t.Context(), id, idem)
			},
		} {
			idem := &session.Idempotency{Scope: [32]byte{byte(i)}}
			var first Webhook
			slow := &Engine{cfg: fast.cfg}
			slow.cfg.Documents = &overtaken{fast.cfg.Documents, func() {
				first = must.Get(attempt(fast.Engine, idem))(t)
				must.Get(fast.RotateSecret(t.Context(), first.ID, nil))(t)
			}}
			if second := must.Get(attempt(slow, idem))(t); second.ID != first.ID || second.Secret != first.Secret {
				t.Errorf("attempts of request %d returned %+v and %+v", i, first, second)
			}
			if _, err := attempt(slow, &session.Idempotency{Scope: idem.Scope, Body: [32]byte{1}}); !errors.Is(err, session.ErrIdempotencyConflict) {
				t.Errorf("request %d with another body: %v", i, err)
			}
			sleep(overlapLimit)
			if later := must.Get(attempt(slow, idem))(t); later.Secret == first.Secret {
				t.Errorf("a later request with the key of request %d got its secret", i)
			}
			id = first.ID
		}
	})
}

func TestDelete_RemovesProgressOfDisabledWebhook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, map[string]*receiver{"shop": {}})
		n := c.node(true)
		w := c.hook(n, "shop")
		sleep(time.Second)
		must.Get(n.Update(t.Context(), w.ID, Settings{Enabled: new(false)}))(t)
		sleep(time.Second)
		must.Do(t, n.Delete(t.Context(), w.ID))
		sleep(time.Second)
		for _, d := range must.Get(c.documents.Documents(t.Context(), "", session.Consistency{}))(t) {
			t.Errorf("%s is left", d.Name)
		}
	})
}
