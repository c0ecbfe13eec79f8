// Command pages is the Go application of the benchmark, with sessions by scs. The script "prepare" describes its routes.
package main

import (
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"

	"github.com/alexedwards/scs/goredisstore"
	"github.com/alexedwards/scs/v2"
	"github.com/redis/go-redis/v9"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/scsstore"
)

func main() {
	hf, err := holdfast.New(holdfast.Config{})
	if err != nil {
		log.Fatal(err)
	}
	sessions := scs.New()
	sessions.Store = scsstore.New(hf.Items("scs"))
	if os.Getenv("STORE") == "redis" {
		sessions.Store = goredisstore.New(redis.NewClient(&redis.Options{Addr: strings.TrimPrefix(os.Getenv("REDIS_URL"), "redis://")}))
	}
	page := func(w http.ResponseWriter, r *http.Request) {
		ctx := r.Context()
		switch r.URL.Path {
		case "/login":
			sessions.Put(ctx, "user", r.FormValue("user"))
			sessions.Put(ctx, "filler", strings.Repeat("x", 400))
		case "/write":
			sessions.Put(ctx, "visits", sessions.GetInt(ctx, "visits")+1)
		}
		_, _ = io.WriteString(w, sessions.GetString(ctx, "user")) // the benchmark checks the page
	}
	log.Fatal(http.ListenAndServe(net.JoinHostPort(os.Getenv("HOST"), os.Getenv("PORT")), sessions.LoadAndSave(http.HandlerFunc(page))))
}
