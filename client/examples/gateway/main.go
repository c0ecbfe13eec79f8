// Command gateway is an example service. It accepts a short-lived JWT until a webhook reports that the session has ended.
//
// Start it with HOLDFAST_ADDR and HOLDFAST_WEBHOOK_SECRET set. The gateway keeps the IDs of ended sessions in memory, so it
// forgets them when it restarts. A real service must reload the IDs at startup, as docs/webhooks.md describes.
package main

import (
	"context"
	"io"
	"log"
	"net/http"
	"sync"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/tokens"
	"github.com/holdfastdb/holdfast/client/webhooks"
)

// longestToken is a JWT's maximum lifetime plus clock skew.
const longestToken = 10*time.Minute + 10*time.Second

var ended sync.Map // session IDs

func remember(_ context.Context, event *webhooks.Event) error {
	if event.Type == webhooks.TypeRevoked || event.Type == webhooks.TypeExpired {
		ended.Store(event.SessionID, true)
		time.AfterFunc(longestToken, func() { ended.Delete(event.SessionID) })
	}
	return nil
}

func main() {
	receiver, err := webhooks.New("") // reads HOLDFAST_WEBHOOK_SECRET
	if err != nil {
		log.Fatal(err)
	}
	http.Handle("POST /hook", receiver.Handler(remember))

	hf, err := holdfast.New(holdfast.Config{}) // reads HOLDFAST_ADDR
	if err != nil {
		log.Fatal(err)
	}
	orders := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		session := tokens.FromContext(r.Context())
		if _, gone := ended.Load(session.SessionID); gone {
			http.Error(w, "the session has ended", http.StatusUnauthorized)
			return
		}
		io.WriteString(w, "orders of "+session.UserID+"\n")
	})
	http.Handle("/orders", tokens.New(hf, tokens.Config{Audience: "orders"}).Handler(orders))
	log.Fatal(http.ListenAndServe("127.0.0.1:8000", nil))
}
