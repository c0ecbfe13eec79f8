package console

import (
	"encoding/json"
	"errors"
	"net/http"

	"github.com/holdfastdb/holdfast/session"
)

func writeJSON(w http.ResponseWriter, status int, value any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(value) // an error means that the client has disconnected
}

// problem responds with a problem document (RFC 9457), as the API does.
func problem(w http.ResponseWriter, status int, err error) {
	known := session.ErrInternal
	if e, ok := errors.AsType[*session.Error](err); ok {
		known = e
	}
	w.Header().Set("Content-Type", "application/problem+json")
	if status == http.StatusUnauthorized {
		w.Header().Set("Www-Authenticate", "Session")
	}
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(struct {
		Type   string       `json:"type"`
		Title  string       `json:"title"`
		Status int          `json:"status"`
		Code   session.Code `json:"code"`
		Detail string       `json:"detail"`
	}{"/errors/" + string(known.Code), http.StatusText(status), status, known.Code, known.Detail})
}
