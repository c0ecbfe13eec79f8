// Package devprovider is an OpenID provider for `holdfast dev` and for tests. Anyone can log in as any of its users without a password,
// so it must listen on loopback only.
//
// Like strict real providers, it remembers a browser's login, requires PKCE, and accepts each refresh token once.
package devprovider

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/oauth2"
)

// StrongLevel is the only value of acr_values that the provider can satisfy.
const StrongLevel = "mfa"

const loginCookie = "devprovider"

// Provider is an http.Handler. Set its fields before the first request.
type Provider struct {
	Issuer         string                   // its own URL, without a path
	Users          map[string]jwt.MapClaims // further claims, by subject
	AccessLifetime time.Duration
	Now            func() time.Time

	key ed25519.PrivateKey
	mux http.ServeMux

	mu     sync.Mutex
	logins map[string]login // by cookie
	grants map[string]grant // by code or refresh token
}

type login struct {
	subject, sid, level string
	at                  time.Time
}

type grant struct {
	login
	client, nonce, challenge string
}

// New returns a provider with the users ada, who is in the groups staff and admins, bob, who is only in staff, and eve, who is in none.
func New(issuer string, key ed25519.PrivateKey) *Provider {
	person := func(email string, groups ...string) jwt.MapClaims {
		name, _, _ := strings.Cut(email, "@")
		return jwt.MapClaims{"preferred_username": name, "email": email, "email_verified": true, "groups": append([]string{}, groups...)}
	}
	p := &Provider{
		Issuer: issuer, AccessLifetime: 5 * time.Minute, Now: time.Now, key: key, logins: make(map[string]login), grants: make(map[string]grant),
		Users: map[string]jwt.MapClaims{"ada": person("ada@example.com", "staff", "admins"), "bob": person("bob@example.com", "staff"), "eve": person("eve@example.org")},
	}
	p.mux.HandleFunc("GET /.well-known/openid-configuration", p.describe)
	p.mux.HandleFunc("GET /keys", p.publishKey)
	p.mux.HandleFunc("GET /authorize", p.authorize)
	p.mux.HandleFunc("POST /token", p.issue)
	p.mux.HandleFunc("GET /logout", p.logOut)
	return p
}

func (p *Provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mux.ServeHTTP(w, r)
}

func respond(w http.ResponseWriter, status int, body map[string]any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // an error means that the client has disconnected
}

func (p *Provider) describe(w http.ResponseWriter, _ *http.Request) {
	respond(w, http.StatusOK, map[string]any{
		"issuer": p.Issuer, "jwks_uri": p.Issuer + "/keys", "authorization_endpoint": p.Issuer + "/authorize", "token_endpoint": p.Issuer + "/token",
		"end_session_endpoint": p.Issuer + "/logout", "id_token_signing_alg_values_supported": []string{"EdDSA"},
		"scopes_supported": []string{"openid", "profile", "email", "groups"},
	})
}

func (p *Provider) publishKey(w http.ResponseWriter, _ *http.Request) {
	public := base64.RawURLEncoding.EncodeToString(p.key.Public().(ed25519.PublicKey))
	respond(w, http.StatusOK, map[string]any{"keys": []map[string]string{{"kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "kid": "dev", "x": public}}})
}

var loginPage = template.Must(template.New("login").Parse(`<!doctype html><html lang="en"><meta charset="utf-8"><title>Log in</title>
<body style="font:1rem/1.5 system-ui;max-width:36rem;margin:20vh auto"><h1>Log in</h1><p>This page stands in for your identity provider.</p>
{{range $name, $claims := .Users}}<p><a href="{{$.URL}}&amp;user={{$name}}">{{$name}}</a>: {{$claims.email}}, groups {{$claims.groups}}</p>{{end}}`))

// authorize shows a link for each user, unless the browser is logged in already. The links add the parameter "user".
func (p *Provider) authorize(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	var present login
	if cookie, err := r.Cookie(loginCookie); err == nil {
		present = p.logins[cookie.Value]
	}
	seconds, err := strconv.Atoi(query.Get("max_age"))
	tooOld := err == nil && p.Now().Sub(present.at) >= time.Duration(seconds)*time.Second
	strong := slices.Contains(strings.Fields(query.Get("acr_values")), StrongLevel)
	mustAsk, prompt := present.subject == "" || tooOld || strong && present.level == "", query.Get("prompt")
	switch user := query.Get("user"); {
	case p.Users[user] != nil:
		present = login{subject: user, sid: rand.Text(), at: p.Now()}
		if strong {
			present.level = StrongLevel
		}
		p.logins[present.sid] = present
		http.SetCookie(w, &http.Cookie{Name: loginCookie, Value: present.sid, HttpOnly: true, SameSite: http.SameSiteLaxMode})
	case mustAsk && prompt == "none":
		http.Redirect(w, r, query.Get("redirect_uri")+"?"+url.Values{"error": {"login_required"}, "state": {query.Get("state")}}.Encode(), http.StatusSeeOther)
		return
	case mustAsk || strings.Contains(prompt, "login") || strings.Contains(prompt, "select_account"):
		_ = loginPage.Execute(w, map[string]any{"Users": p.Users, "URL": r.URL.RequestURI()}) // as in respond
		return
	}
	code := rand.Text()
	p.grants[code] = grant{present, query.Get("client_id"), query.Get("nonce"), query.Get("code_challenge")}
	http.Redirect(w, r, query.Get("redirect_uri")+"?"+url.Values{"code": {code}, "state": {query.Get("state")}}.Encode(), http.StatusSeeOther)
}

func (p *Provider) issue(w http.ResponseWriter, r *http.Request) {
	shown := cmp.Or(r.PostFormValue("code"), r.PostFormValue("refresh_token"))
	g, ok := p.grants[shown]
	delete(p.grants, shown)
	if !ok || p.Users[g.subject] == nil || r.PostForm.Has("code") && oauth2.S256ChallengeFromVerifier(r.PostFormValue("code_verifier")) != g.challenge {
		respond(w, http.StatusBadRequest, map[string]any{"error": "invalid_grant"})
		return
	}
	claims := jwt.MapClaims{"sub": g.subject, "aud": g.client, "nonce": g.nonce, "sid": g.sid, "acr": g.level, "auth_time": g.at.Unix()}
	maps.Copy(claims, p.Users[g.subject])
	refresh := "refresh-" + rand.Text()
	p.grants[refresh] = g
	respond(w, http.StatusOK, map[string]any{
		"token_type": "Bearer", "access_token": "access-" + rand.Text(), "expires_in": int(p.AccessLifetime / time.Second), "refresh_token": refresh, "id_token": p.Sign(claims),
	})
}

// Sign returns a JWT of this provider that is valid for an hour. It keeps the claim iat, if there is one.
func (p *Provider) Sign(claims jwt.MapClaims) string {
	claims["iss"], claims["iat"], claims["exp"] = p.Issuer, cmp.Or[any](claims["iat"], p.Now().Unix()), p.Now().Add(time.Hour).Unix()
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims)
	token.Header["kid"] = "dev"
	text, err := token.SignedString(p.key)
	if err != nil {
		panic("devprovider: " + err.Error()) // the claims aren't JSON
	}
	return text
}

func (p *Provider) logOut(w http.ResponseWriter, r *http.Request) {
	if cookie, err := r.Cookie(loginCookie); err == nil {
		delete(p.logins, cookie.Value)
	}
	http.Redirect(w, r, r.FormValue("post_logout_redirect_uri"), http.StatusSeeOther)
}
