package twin

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
)

const startFields = "user_id tenant_id data writable_keys app email name groups"

// understood lists the query parameters and body fields that each route supports. A query parameter begins with "?".
// If a route lists no body fields, checkSupported doesn't check its body.
var understood = map[string]string{
	"POST /api/sessions/create/":                   startFields + " idle_timeout absolute_timeout auth carry remember",
	"POST /api/sessions/impersonate/":              startFields + " reason lifetime",
	"POST /api/sessions/refresh/":                  "rotate",
	"POST /api/sessions/step-up/":                  "auth",
	"POST /api/sessions/invalidate-all/":           "?wait user_id keep_current",
	"POST /api/users/erase/":                       "user_id owners",
	"GET /api/sessions/":                           "?user_id ?limit ?cursor",
	"PATCH /api/sessions/":                         "?user_id",
	"POST /api/introspect/":                        "tokens touch",
	"POST /api/tokens/":                            "audience lifetime claims",
	"GET /api/sessions/current/events/":            "?after",
	"GET /api/sessions/events/":                    "?after ?limit",
	"GET /api/events/":                             "?user_id ?session_id ?type ?after ?limit",
	"GET /api/history/":                            "?user_id ?limit ?cursor",
	"GET /api/items/{namespace}/":                  "?owner ?values ?limit ?cursor",
	"POST /api/items/{namespace}/":                 "items",
	"DELETE /api/items/{namespace}/":               "?owner ?all",
	"PUT /api/items/{namespace}/{key}/":            "?owner",
	"POST /api/items/{namespace}/{key}/increment/": "?owner by",
}

func unsupported(what string) error {
	return invalid("the twin doesn't support %s: test that with a real node", what)
}

// checkSupported returns an error if a request has a part that its route would ignore.
func checkSupported(r *http.Request, body []byte) error {
	if r.Pattern == "/" {
		return unsupported(r.Method + " " + r.URL.Path)
	}
	route := strings.TrimSuffix(r.Pattern, "{$}")
	known := strings.Fields("?consistency " + understood[route])
	var parts []string
	for name := range r.URL.Query() {
		parts = append(parts, "?"+name)
	}
	if slices.ContainsFunc(known, func(name string) bool { return name[0] != '?' }) {
		var fields map[string]json.RawMessage
		_ = json.Unmarshal(body, &fields) // the handler rejects an invalid body
		parts = slices.AppendSeq(parts, maps.Keys(fields))
	}
	if r.Method == http.MethodGet && r.Header["If-None-Match"] != nil {
		parts = append(parts, "If-None-Match")
	}
	if r.Header["Cookie"] != nil && r.Header["Authorization"] == nil {
		parts = append(parts, "Cookie")
	}
	for _, name := range parts {
		if !slices.Contains(known, name) {
			return unsupported(name + " in " + route)
		}
	}
	return nil
}
