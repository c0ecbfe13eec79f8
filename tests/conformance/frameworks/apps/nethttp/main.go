// Command nethttp is the shop in Go. The package frameworks describes its routes and settings.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/gorilla/handlers"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/conformance/frameworks"
	"github.com/holdfastdb/holdfast/client/web"
)

func main() {
	var settings frameworks.Settings
	if err := json.Unmarshal([]byte(os.Getenv("SHOP")), &settings); err != nil {
		log.Fatal(err)
	}
	hf, err := holdfast.New(holdfast.Config{Timeout: time.Duration(settings.Timeout) * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	sessions := web.New(hf, config(settings))
	// The middleware of gorilla/handlers replaces the header Vary.
	cors := handlers.CORS(handlers.AllowedOrigins(append(settings.TrustedOrigins, "https://other.example")), handlers.AllowCredentials())
	mux := http.NewServeMux()
	mux.Handle("/", sessions.Handler(cors(handlers.CompressHandler(handlers.RecoveryHandler()(routes(sessions))))))
	mux.Handle("/socket", sessions.Handler(http.HandlerFunc(greet)))
	mux.HandleFunc("/static", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") })
	log.Fatal(http.ListenAndServe(net.JoinHostPort(os.Getenv("HOST"), os.Getenv("PORT")), mux))
}

func config(settings frameworks.Settings) web.Config {
	var proxies []netip.Prefix
	for _, network := range settings.TrustedProxies {
		proxies = append(proxies, netip.MustParsePrefix(network))
	}
	config := web.Config{BrowserWritable: settings.BrowserWritable, ClientIP: web.BehindProxies(proxies...), Origins: http.NewCrossOriginProtection()}
	for _, origin := range settings.TrustedOrigins {
		if err := config.Origins.AddTrustedOrigin(origin); err != nil {
			log.Fatal(err)
		}
	}
	if c := settings.Cookie; c != nil {
		config.Cookie = web.Cookie{
			Name: c.Name, Domain: c.Domain, Path: c.Path, MaxAge: time.Duration(c.MaxAge) * time.Second, FormerName: c.FormerName, Partitioned: c.Partitioned,
			SameSite: map[string]http.SameSite{"Strict": http.SameSiteStrictMode, "None": http.SameSiteNoneMode}[c.SameSite],
		}
	}
	return config
}

// request is the body of any request.
type request struct {
	User, ID, Gate   string
	Data, Patch      map[string]any
	Carry            []string
	Remember         *bool
	WritableKeys     []string `json:"writable_keys"`
	FromBrowser      bool     `json:"from_browser"`
	Everywhere, Fail bool
}

// handler handles a request. If it returns no body, the response shows the session.
type handler func(w http.ResponseWriter, r *http.Request, body request) (any, error)

func routes(sessions *web.Sessions) http.Handler {
	serve := func(handle handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var body request
			_ = json.NewDecoder(r.Body).Decode(&body) // a GET has none
			result, err := handle(w, r, body)
			if err != nil {
				sessions.Fail(w, r, err)
				return
			}
			if result == nil {
				result = pageOf(web.FromContext(r.Context()))
			}
			_ = json.NewEncoder(w).Encode(result) // the test notices a missing body
		})
	}
	page := serve(func(w http.ResponseWriter, r *http.Request, _ request) (any, error) {
		w.Header().Set("Vary", "Accept-Language")
		w.Header().Set("Cache-Control", r.Header.Get("X-Cache-Control"))
		return nil, nil
	})
	mux := http.NewServeMux()
	mux.Handle("/me", page)
	mux.Handle("/account", sessions.Protect(page))
	mux.Handle("/recent", sessions.RequireFresh(15*time.Minute)(page))
	mux.Handle("/strong", sessions.RequireLevel("aal2")(page))
	for name, guard := range map[string]func(http.Handler) http.Handler{
		"Handler": func(next http.Handler) http.Handler { return next }, // it's around all routes
		"Protect": sessions.Protect, "RefuseImpersonation": sessions.RefuseImpersonation,
		"RequireFresh": sessions.RequireFresh(15 * time.Minute), "RequireLevel": sessions.RequireLevel("aal2"),
	} {
		mux.Handle("/alone/"+name, guard(page))
	}
	mux.HandleFunc("/streamed-login", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "begun, ")
		_, err := sessions.SignIn(w, r, holdfast.NewSession{UserID: "late"})
		_, _ = io.WriteString(w, map[bool]string{true: "logged in", false: "failed"}[err == nil])
	})
	for path, handle := range changes(sessions) {
		mux.Handle(path, serve(handle))
	}
	return mux
}

func changes(sessions *web.Sessions) map[string]handler {
	return map[string]handler{
		"/login": func(w http.ResponseWriter, r *http.Request, body request) (any, error) {
			_, err := sessions.SignIn(w, r, holdfast.NewSession{
				UserID: body.User, Data: body.Data, Carry: body.Carry, Remember: body.Remember, WritableKeys: body.WritableKeys,
			})
			w.Header().Set("Cache-Control", "max-age=60")
			return nil, err
		},
		"/data": func(w http.ResponseWriter, r *http.Request, body request) (_ any, err error) {
			if body.Gate != "" {
				response, err := http.Get(body.Gate)
				if err != nil {
					return nil, err
				}
				response.Body.Close()
			}
			if web.FromContext(r.Context()) == nil {
				if _, err = sessions.SignIn(w, r, holdfast.NewSession{}); err != nil {
					return nil, err
				}
			}
			var options []holdfast.Option
			if body.FromBrowser {
				options = append(options, holdfast.SessionAuthority())
			}
			_, err = sessions.Update(w, r, body.Patch, options...)
			return nil, err
		},
		"/step-up": func(w http.ResponseWriter, r *http.Request, body request) (any, error) {
			_, err := sessions.StepUp(w, r, holdfast.Auth{Time: time.Now(), Level: "aal2"})
			if body.Fail {
				panic("the page is broken")
			}
			return nil, err
		},
		"/api/session/refresh": func(w http.ResponseWriter, r *http.Request, _ request) (any, error) {
			_, err := sessions.Refresh(w, r)
			return nil, err
		},
		"/end-impersonation": func(_ http.ResponseWriter, r *http.Request, _ request) (any, error) {
			return nil, sessions.EndImpersonation(r)
		},
		"/logout": func(w http.ResponseWriter, r *http.Request, body request) (any, error) {
			if body.Everywhere {
				return nil, sessions.SignOutEverywhere(w, r)
			}
			return nil, sessions.SignOut(w, r)
		},
		"/logout-others": func(_ http.ResponseWriter, r *http.Request, _ request) (any, error) {
			_, err := sessions.User(r).RevokeAll(r.Context(), holdfast.KeepCurrent())
			return nil, err
		},
		"/devices": func(_ http.ResponseWriter, r *http.Request, _ request) (any, error) {
			all, err := sessions.Devices(r)
			var page frameworks.Page
			for _, each := range all {
				page.Devices = append(page.Devices, frameworks.Device{ID: each.ID, IsCurrent: each.IsCurrent, IP: each.Device.IP, UserAgent: each.Device.UserAgent})
			}
			return page, err
		},
		"/devices/logout": func(w http.ResponseWriter, r *http.Request, body request) (any, error) {
			ended, err := sessions.SignOutDevice(w, r, body.ID)
			return frameworks.Page{Ended: ended}, err
		},
	}
}

// greet accepts a WebSocket, and sends the user in one frame.
func greet(w http.ResponseWriter, r *http.Request) {
	socket, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		panic(err)
	}
	defer socket.Close()
	text := fmt.Sprintf(`{"user":%q}`, pageOf(web.FromContext(r.Context())).User)
	const accepted = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
	_, _ = fmt.Fprintf(socket, "%s\x81%c%s", accepted, len(text), text) // the test notices a missing frame
}

func pageOf(session *holdfast.Session) frameworks.Page {
	page := frameworks.Page{Filler: strings.Repeat("x", 2000)}
	if session != nil {
		page.User = session.UserID
		_ = session.Decode(&page.Data) // the data is a JSON object
	}
	return page
}
