// Package frameworks tests that every web framework behaves the same toward browsers. Each scenario is written once, and
// talks HTTP to a small shop in each framework, which uses real nodes. `make test-frameworks` runs them.
//
// The shops are in the directory apps. Each has the middleware of a real application: compression, CORS, and an error
// handler that knows nothing about Holdfast. A shop listens on HOST and PORT, and reads its [Settings] from SHOP. Request
// bodies are JSON, and every successful response is a [Page]:
//
//	GET  /static               doesn't use the session
//	GET  /me                   shows the session, and sets its own header Vary, and the Cache-Control in X-Cache-Control
//	GET  /account              needs a login
//	GET  /recent, /strong      need a login within 15 minutes, or one with the level aal2
//	POST /login                {user, data, carry, remember, writable_keys}; sets its own header Cache-Control
//	GET  /streamed-login       tries to log in after the response has begun
//	POST /data                 {patch, from_browser, gate}: reads the session, calls the URL gate, creates a guest's
//	                           session if there is none, and applies the patch
//	POST /renew                {gate, later_gate, everywhere}, only with a framework's own sessions: reads the session, calls
//	                           gate, changes the session's key, ends the user's other logins if asked to, and calls later_gate
//	POST /step-up              {fail}: steps up to aal2, and then fails if asked to
//	POST /api/session/refresh  rotates the token
//	POST /impersonate          {user}
//	POST /end-impersonation
//	POST /logout               {everywhere}
//	POST /logout-others
//	GET  /devices
//	POST /devices/logout       {id}
//
// The safeguards have a table. Its rows, in entries_test.go, are the entry points: all ways in which a request reaches its
// session. Its columns, in safeguards_test.go, are another origin's write, its WebSocket, private responses, an ended
// impersonation, the staff member's return, and an outage. Each row has a route that uses its entry point and no other, because
// a second one would hide a gap. Most of these are /alone/NAME. entries_test.go also has the reason for each empty cell, and
// fails if a library exports something that has neither a row nor a reason. To run a few cells, name them:
//
//	go test -run 'TestSafeguards_Hold/Private/Next.js/userProxy'
//
// The shops for express-session and Django's engine run a second time with the stores that Holdfast replaces, which USUAL_STORE
// then names. Whatever a visitor can do there must work with Holdfast.
//
// The directory recipes has what the frameworks of docs/frameworks.md need besides the files on that page. apps/phone.js tries
// their device lists and those of the other guides in Chromium, which `scripts/ci-packages browsers` installs.
package frameworks

// Settings are the settings of a shop.
type Settings struct {
	Timeout         int      `json:"timeout,omitempty"` // seconds for a call to the cluster
	BrowserWritable []string `json:"browser_writable"`
	TrustedOrigins  []string `json:"trusted_origins,omitempty"`
	TrustedProxies  []string `json:"trusted_proxies"`
	Cookie          *Cookie  `json:"cookie,omitempty"`
}

// Cookie has the settings of a shop's cookie.
type Cookie struct {
	Name        string `json:"name"`
	Domain      string `json:"domain,omitempty"`
	Path        string `json:"path"`
	SameSite    string `json:"samesite"`
	MaxAge      int    `json:"max_age"`
	FormerName  string `json:"former_name,omitempty"`
	Partitioned bool   `json:"partitioned"`
}

// Page is the body of a shop's response.
type Page struct {
	User    string         `json:"user"`
	Data    map[string]any `json:"data"`
	Filler  string         `json:"filler"` // makes the page large enough to be compressed
	Devices []Device       `json:"devices"`
	Ended   bool           `json:"ended"` // whether /devices/logout has ended a session
	Code    string         `json:"code"`  // of a rejection
	Levels  string         `json:"acr_values"`
}

// Device is an entry in a user's list of devices.
type Device struct {
	ID        string `json:"id"`
	IsCurrent bool   `json:"is_current"`
	IP        string `json:"ip"`
	UserAgent string `json:"user_agent"`
}
