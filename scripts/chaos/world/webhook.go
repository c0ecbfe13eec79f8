package world

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// WebhookAllow is the value of the nodes' flag --webhook-allow with which they reach the receiver in this program.
const WebhookAllow = "127.0.0.1," + clientAddr

// OpenWebhook starts a receiver and creates a webhook for it. The receiver records the events until it is closed.
func (w *World) OpenWebhook(ctx context.Context) (*http.Server, error) {
	host := "127.0.0.1"
	if w.cfg.Namespaces {
		host = clientAddr
	}
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, err
	}
	receiver := &http.Server{Handler: receive(w.to), ReadHeaderTimeout: 10 * time.Second}
	go func() { _ = receiver.Serve(listener) }() // it returns when the receiver is closed
	// A new cluster rejects webhooks until every node has reported that it supports them, so retry.
	err = harness.Poll(ctx, 20*time.Second, func() error {
		return w.CreateWebhook(ctx, w.Nodes[0], "http://"+listener.Addr().String(), "session.created", "session.revoked")
	})
	if err != nil {
		receiver.Close()
		return nil, fmt.Errorf("create a webhook: %w", err)
	}
	w.to.Webhook()
	return receiver, nil
}

// receive returns the handler of the receiver, which records every event and accepts it.
func receive(to *history.Recorder) http.HandlerFunc {
	return func(out http.ResponseWriter, r *http.Request) {
		var d history.Delivery
		var message struct {
			Data struct {
				UserID string `json:"user_id"`
			} `json:"data"`
		}
		id := r.Header.Get("webhook-id")
		if cluster, event, _ := strings.Cut(id, "-"); len(cluster) == 16 { // missing below feature level 4
			id = event
		}
		_, err := fmt.Sscanf(id, "%d-%d", &d.Index, &d.Ordinal)
		if err != nil || json.NewDecoder(r.Body).Decode(&message) != nil {
			out.WriteHeader(http.StatusBadRequest)
			return
		}
		d.User = message.Data.UserID
		to.Delivery(d)
		out.WriteHeader(http.StatusNoContent)
	}
}
