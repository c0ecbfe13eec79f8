package redis

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"testing"

	"github.com/alexedwards/scs/goredisstore"
	"github.com/alexedwards/scs/redisstore"
	"github.com/alexedwards/scs/v2"
	"github.com/boj/redistore"
	redigo "github.com/gomodule/redigo/redis"
	goredis "github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/holdfastdb/holdfast/client/internal/must"
)

// pool returns a pool of redigo, which does not repeat commands.
func pool(t *testing.T, port redisPort) *redigo.Pool {
	p := &redigo.Pool{MaxIdle: 10, Dial: func() (redigo.Conn, error) { return redigo.DialURL(port.url()) }}
	t.Cleanup(func() { p.Close() })
	return p
}

func scsOnRedigo(t *testing.T, port redisPort) http.Handler {
	m := scs.New()
	m.Store = redisstore.New(pool(t, port))
	return scsShop(m)
}

func scsOnGoRedis(t *testing.T, port redisPort) http.Handler {
	logging.Disable()
	options := must.Get(goredis.ParseURL(port.url()))(t)
	client := goredis.NewClient(options)
	t.Cleanup(func() { client.Close() })
	m := scs.New()
	m.Store = goredisstore.New(client)
	return scsShop(m)
}

func scsShop(m *scs.SessionManager) http.Handler {
	m.ErrorFunc = fail
	show := func(w http.ResponseWriter, r *http.Request) {
		answer(w, page{User: m.GetString(r.Context(), "user"), Cart: m.GetInt(r.Context(), "cart")})
	}
	shop := http.NewServeMux()
	shop.HandleFunc("GET /{$}", show)
	shop.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		if err := m.RenewToken(r.Context()); err != nil {
			fail(w, r, err)
			return
		}
		m.Put(r.Context(), "user", r.FormValue("user"))
		show(w, r)
	})
	shop.HandleFunc("POST /cart", func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			fail(w, r, err)
			return
		}
		m.Put(r.Context(), "cart", m.GetInt(r.Context(), "cart")+1)
		show(w, r)
	})
	shop.HandleFunc("POST /logout", func(w http.ResponseWriter, r *http.Request) {
		if err := m.Destroy(r.Context()); err != nil {
			fail(w, r, err)
			return
		}
		answer(w, page{})
	})
	shop.HandleFunc("GET /users", func(w http.ResponseWriter, r *http.Request) {
		var users []string
		err := m.Iterate(r.Context(), func(ctx context.Context) error {
			users = append(users, m.GetString(ctx, "user"))
			return nil
		})
		if err != nil {
			fail(w, r, err)
			return
		}
		answer(w, page{Users: users})
	})
	return m.LoadAndSave(shop)
}

func gorillaOnRedigo(t *testing.T, port redisPort) http.Handler {
	store := must.Get(redistore.NewRediStoreWithPool(pool(t, port), []byte("of no secret")))(t)
	serve := func(change func(values map[any]any) (logout bool)) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			s, err := store.Get(r, "session")
			if err != nil {
				fail(w, r, err)
				return
			}
			if change != nil {
				if change(s.Values) {
					clear(s.Values)
					s.Options.MaxAge = -1
				}
				if err := s.Save(r, w); err != nil {
					fail(w, r, err)
					return
				}
			}
			user, _ := s.Values["user"].(string)
			cart, _ := s.Values["cart"].(int)
			answer(w, page{User: user, Cart: cart})
		}
	}
	shop := http.NewServeMux()
	shop.Handle("GET /{$}", serve(nil))
	shop.HandleFunc("POST /login", func(w http.ResponseWriter, r *http.Request) {
		serve(func(values map[any]any) bool { values["user"] = r.FormValue("user"); return false })(w, r)
	})
	shop.Handle("POST /cart", serve(func(values map[any]any) bool {
		cart, _ := values["cart"].(int)
		values["cart"] = cart + 1
		return false
	}))
	shop.Handle("POST /logout", serve(func(map[any]any) bool { return true }))
	return shop
}

func answer(w http.ResponseWriter, p page) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(p) // the browser reports an incomplete answer
}

func fail(w http.ResponseWriter, _ *http.Request, err error) {
	http.Error(w, err.Error(), http.StatusInternalServerError)
}
