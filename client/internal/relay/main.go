// Command relay lets the chaos tests, which can't import this module, use the Go client. It serves the routes that their
// clients need, and makes one call of the client for each request.
//
//	HOLDFAST_ADDR=… HOLDFAST_KEY=… relay ADDRESS
package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"os"
	"path"
	"strings"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

func main() {
	var clients [8]*holdfast.Client // each prefers a random node, as the processes of an application do
	for i := range clients {
		var err error
		if clients[i], err = holdfast.New(holdfast.Config{}); err != nil {
			log.Fatal(err)
		}
	}
	log.Fatal(http.ListenAndServe(os.Args[1], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { w.Header().Set("Holdfast-Node", c.Conn.RemoteAddr().String()) }}
		result, err := call(httptrace.WithClientTrace(r.Context(), trace), clients[rand.IntN(len(clients))], r)
		switch {
		case errors.Is(err, holdfast.ErrSessionInvalid):
			http.Error(w, err.Error(), http.StatusUnauthorized)
		case err != nil:
			http.Error(w, err.Error(), http.StatusBadGateway)
		default:
			_ = json.NewEncoder(w).Encode(result) // the visitor notices a broken response
		}
	})))
}

func call(ctx context.Context, hf *holdfast.Client, r *http.Request) (any, error) {
	session := hf.Session(strings.TrimPrefix(r.Header.Get("Authorization"), "Session "))
	switch r.Method {
	case http.MethodGet:
		return session.Get(ctx)
	case http.MethodDelete:
		return nil, session.Revoke(ctx)
	case http.MethodPut:
		value, err := io.ReadAll(r.Body)
		if err == nil {
			_, err = hf.Items("load").Set(ctx, path.Base(r.URL.Path), value, time.Minute)
		}
		return nil, err
	}
	var body map[string]any
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
		return nil, err
	}
	switch r.URL.Path {
	case "/api/sessions/current/":
		return session.Update(ctx, body)
	case "/api/sessions/refresh/":
		return session.Refresh(ctx, holdfast.Rotate())
	}
	text, _ := body["idle_timeout"].(string)
	idle, err := time.ParseDuration(text)
	if err != nil {
		return nil, err
	}
	return hf.Create(ctx, holdfast.NewSession{IdleTimeout: idle})
}
