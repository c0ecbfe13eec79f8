package devcluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cli/remote"
)

const (
	// startUser is the user whom a newcomer logs in on the page Start of the console.
	startUser = "ada"
	// startReadTimeout limits how long the page waits for a node that has just died.
	startReadTimeout = time.Second
)

// startSession is the session of the page Start. No page of the console gets the token of a session, so this process keeps
// it, and asks the nodes whether they accept it.
type startSession struct {
	cluster *localCluster
	mu      sync.Mutex
	id      string
	token   string // empty until a session is created
}

// create logs startUser in through the balancer, and responds like read.
func (s *startSession) create(w http.ResponseWriter, r *http.Request) {
	key, err := s.cluster.files.ReadKey(auth.RoleService) // a login JWT would need the issuer of holdfast dev
	if err != nil {
		problem(w, http.StatusInternalServerError, err.Error())
		return
	}
	var created struct {
		Token   string `json:"token"`
		Session struct {
			ID string `json:"id"`
		} `json:"session"`
		Detail string `json:"detail"` // of a rejection
	}
	status, err := askAsBrowser(r, http.MethodPost, loopback(s.cluster.flags.Port), "/api/sessions/create/", "Bearer "+key, `{"user_id":"`+startUser+`"}`, &created)
	switch {
	case err != nil:
		problem(w, http.StatusServiceUnavailable, fmt.Sprintf("The login failed: %v. Try again in a second.", err))
		return
	case status == http.StatusUnauthorized: // passed on, that status would lead to the console's login page
		problem(w, http.StatusConflict, fmt.Sprintf("This page's key, dev-service, was revoked. To get a new one, stop the cluster, delete %s, and start it again.",
			s.cluster.files.key(auth.RoleService)))
		return
	case status != http.StatusCreated:
		problem(w, http.StatusServiceUnavailable, "The login failed. "+created.Detail)
		return
	}
	s.mu.Lock()
	s.id, s.token = created.Session.ID, created.Token
	s.mu.Unlock()
	s.read(w, r)
}

// startNode is what the page shows of a node.
type startNode struct {
	ID    string `json:"id"`
	Up    bool   `json:"up"`
	Leads bool   `json:"leads"`
	// Session is the status of the node's response to a request with the session's token: 200, 401 after its end, or 0 without
	// a response.
	Session int `json:"session"`
}

// read reads the session through every node, and responds with what each of them said.
func (s *startSession) read(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	id, token := s.id, s.token
	s.mu.Unlock()
	ctx, cancel := context.WithTimeout(r.Context(), startReadTimeout)
	defer cancel()
	r = r.WithContext(ctx)
	nodes := make([]startNode, len(s.cluster.nodes))
	var asking sync.WaitGroup
	for i, n := range s.cluster.nodes {
		asking.Go(func() {
			nodes[i] = startNode{ID: n.id, Up: RespondsOK(ctx, n.httpAddr, "/livez"), Leads: n.leads(ctx)}
			if token != "" {
				nodes[i].Session, _ = askAsBrowser(r, http.MethodGet, n.httpAddr, "/api/sessions/current/", "Session "+token, "", nil) // 0 says that it failed
			}
		})
	}
	asking.Wait()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]any{"user": startUser, "session_id": id, "nodes": nodes})
}

// askAsBrowser sends a request with the browser's name, which the session shows as its device. A request with a body uses the service
// key, and names the browser in other headers. If out is not nil, it gets the JSON of the response.
func askAsBrowser(browser *http.Request, method, addr, path, authorization, body string, out any) (status int, err error) {
	request, err := http.NewRequestWithContext(browser.Context(), method, "http://"+addr+path, strings.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Header = http.Header{"Authorization": {authorization}, "User-Agent": {browser.UserAgent()}}
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Holdfast-Client-User-Agent", browser.UserAgent())
		request.Header.Set("Holdfast-Client-IP", "127.0.0.1")
	}
	response, err := remote.AskClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if out != nil {
		err = json.NewDecoder(response.Body).Decode(out)
	}
	return response.StatusCode, err
}
