// Command load is the application in the Kubernetes test. It sends 5 logins and 20 reads a second without retries, half of them on new
// connections, for at most two hours. The test controls it on port 9000:
//
//	/target?url=&key=  sets where requests go; without a URL, they pause
//	/failures          returns the failures since the last call
//	/lost              reads every session that was ever created
package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"
)

// application holds the sessions of the load's users.
type application struct {
	clients [2]*http.Client

	mu       sync.Mutex
	url, key string
	tokens   []string
	tally    tally
}

// tally counts requests, and the failed ones by their cause.
type tally struct {
	Requests    int
	Failed      map[string]int
	First, Last time.Time // of the failures
}

func (t *tally) add(began time.Time, err error) {
	if t.Requests++; err == nil {
		return
	}
	if t.Failed == nil {
		t.Failed, t.First = make(map[string]int), began
	}
	text := err.Error()
	t.Failed[text[max(0, len(text)-60):]]++
	t.Last = time.Now()
}

func main() {
	a := new(application)
	authority := x509.NewCertPool()
	authority.AppendCertsFromPEM([]byte(os.Getenv("AUTHORITY")))
	for i := range a.clients {
		a.clients[i] = &http.Client{
			Timeout: 6 * time.Second, Transport: &http.Transport{DisableKeepAlives: i == 1, TLSClientConfig: &tls.Config{RootCAs: authority}},
		}
	}
	http.HandleFunc("/target", a.target)
	http.HandleFunc("/failures", a.failures)
	http.HandleFunc("/lost", a.lost)
	go func() { log.Fatal(http.ListenAndServe(":9000", nil)) }()
	tick := time.Tick(40 * time.Millisecond)
	for i := range 25 * 60 * 120 {
		<-tick
		go a.step(i)
	}
}

func (a *application) step(i int) {
	a.mu.Lock()
	paused, token := a.url == "", ""
	if i%5 != 0 && len(a.tokens) > 0 {
		token = a.tokens[rand.IntN(len(a.tokens))]
	}
	a.mu.Unlock()
	if paused {
		return
	}
	began := time.Now()
	err := a.send(a.clients[i%2], token, "local")
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tally.add(began, err)
}

// send reads a session, or logs in if the token is empty.
func (a *application) send(client *http.Client, token, consistency string) error {
	a.mu.Lock()
	url, key := a.url, a.key
	a.mu.Unlock()
	method, path, body := http.MethodGet, "/api/sessions/current/", ""
	if token == "" {
		method, path, body = http.MethodPost, "/api/sessions/create/", fmt.Sprintf(`{"user_id":"u%d"}`, rand.Int())
	}
	request, err := http.NewRequest(method, url+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}, "Holdfast-Consistency": {consistency}}
	if token != "" {
		request.Header.Set("Holdfast-Session", token)
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var result struct{ Token, Code string }
	if err := json.NewDecoder(response.Body).Decode(&result); err != nil || response.StatusCode >= 300 {
		return errors.Join(fmt.Errorf("%d %s", response.StatusCode, result.Code), err)
	}
	if token == "" {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.tokens = append(a.tokens, result.Token)
	}
	return nil
}

func (a *application) target(_ http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.url, a.key = r.FormValue("url"), r.FormValue("key")
}

func (a *application) failures(w http.ResponseWriter, _ *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	_ = json.NewEncoder(w).Encode(a.tally)
	a.tally = tally{}
}

func (a *application) lost(w http.ResponseWriter, _ *http.Request) {
	a.mu.Lock()
	tokens := a.tokens
	a.mu.Unlock()
	var read tally
	for _, token := range tokens {
		read.add(time.Now(), a.send(a.clients[0], token, "strong"))
	}
	_ = json.NewEncoder(w).Encode(read)
}
