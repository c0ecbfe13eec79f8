package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

// proxy is a sample in forward-auth, and the program that runs it.
type proxy struct{ name, program string }

// forEachProxy runs a test behind each proxy. Debian's nginx is older than conda-forge's, and reads repeated headers differently.
func forEachProxy(t *testing.T, test func(t *testing.T, p proxy)) {
	run := func(title, name, program string) {
		t.Run(title, func(t *testing.T) { test(t, proxy{name, needed.Program(t, program)}) })
	}
	for _, name := range []string{"nginx", "caddy", "traefik"} {
		run(name, name, harness.FromCondaForge("proxies", name))
	}
	run("debian-nginx", "nginx", "nginx")
	run("haproxy", "haproxy", "haproxy")
	run("ingress-nginx", "ingress-nginx", harness.FromCondaForge("proxies", "nginx"))
}

// showRequest is the application.
func showRequest(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") == "websocket" && strings.EqualFold(r.Header.Get("Connection"), "upgrade") {
		w.Header().Set("Upgrade", "websocket")
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Sec-WebSocket-Accept", "ICX+Yqv66kxgM0FcWaLWlFLwTAI=") // for the table's key; HAProxy checks it
		w.WriteHeader(http.StatusSwitchingProtocols)
		return
	}
	if r.URL.Path == "/cut" { // inside the body
		_, _ = w.Write(make([]byte, 1<<16))
	}
	if r.URL.Path == "/cut" || r.URL.Path == "/broken" {
		panic(http.ErrAbortHandler)
	}
	size, _ := io.Copy(io.Discard, r.Body)
	fmt.Fprintf(w, "%s %s with %d bytes\r\n", r.Method, r.RequestURI, size)
	_ = r.Header.Write(w)
}

// start starts an application, and the proxy at free[0]. Traefik and HAProxy also need free[1]. The edits are pairs of old and new text.
func (p proxy) start(t *testing.T, free, nodes []string, edits ...string) (logFile string) {
	dir, app := t.TempDir(), httptest.NewServer(http.HandlerFunc(showRequest))
	t.Cleanup(app.Close)
	_, guide, _ := strings.Cut(read(t, "../docs/forward-auth.md"), "## Exempt a path")
	exempt := regexp.MustCompile("(?s)```\\w+(\n.*?)```").FindAllStringSubmatch(guide, 3)
	const preflights = "wiki-preflight: {entryPoints: [web], rule: 'Method(`OPTIONS`) && PathPrefix(`/admin`)', middlewares: [holdfast-no-body, wiki-admin], service: wiki}"
	extend := strings.NewReplacer(
		"if login\n\n", "if login\n"+regexp.MustCompile(`http-request unset-var.*\n`).FindString(read(t, "../docs/ingress.md")),
		"include holdfast-routes.conf;", "include holdfast-routes.conf; access_log off; underscores_in_headers on;"+exempt[0][1],
		"import holdfast_routes", "import holdfast_routes"+exempt[1][1],
		"routers:", "routers:"+strings.ReplaceAll(exempt[2][1]+preflights, "\n", "\n    "),
	)
	replace := strings.NewReplacer(
		"listen 8000", "listen "+free[0], `":8000"`, strconv.Quote(free[0]), "http://:8000 {", "http://"+free[0]+" {\nbind "+free[0][:strings.LastIndex(free[0], ":")], "127.0.0.1:8001", free[1],
		"bind :8000", "bind "+free[0], "https://wiki.example.com", "http://"+free[0], "holdfast.default.svc.cluster.local:8080", "holdfast",
		"127.0.0.1:3000", app.Listener.Addr().String(), "127.0.0.1:8081", nodes[0], "127.0.0.1:8082", nodes[1], "127.0.0.1:8083", nodes[2],
	)
	edit, files := strings.NewReplacer(edits...), make(map[string]string)
	for _, path := range must.Get(filepath.Glob("forward-auth/" + p.name + "/*"))(t) {
		files[filepath.Base(path)] = extend.Replace(edit.Replace(read(t, path)))
	}
	if p.name == "ingress-nginx" {
		files["wiki.conf"] = renderIngresses(t, edit.Replace(read(t, "forward-auth/kubernetes/ingress-nginx.yaml")))
	}
	for name, text := range files {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(replace.Replace(text)), 0o600))
	}
	cmd := exec.Command(p.program, map[string][]string{
		"nginx": {"-p", dir, "-c", nginxMain(t, dir, "wiki.conf"), "-e", "stderr"}, "caddy": {"run", "--adapter", "caddyfile", "--config", "Caddyfile"},
		"traefik": {"--configFile", "traefik.yml"}, "haproxy": {"-f", "haproxy.cfg"},
	}[filepath.Base(p.program)]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir, "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	log := must.Get(os.Create(filepath.Join(dir, "log")))(t)
	t.Cleanup(func() { log.Close() })
	cmd.Stdout = io.MultiWriter(log, t.Output())
	cmd.Stderr = cmd.Stdout
	var children harness.Children
	t.Cleanup(children.KillAll)
	must.Get(children.Run(cmd))(t)
	must.Do(t, harness.Poll(t.Context(), 30*time.Second, func() error {
		response, err := send(t, free[0], "GET", "/", "")
		if err == nil && response.Body.Close() == nil && response.StatusCode != http.StatusUnauthorized && p.name != "ingress-nginx" {
			err = errors.New(response.Status)
		}
		return err
	}))
	return log.Name()
}

const annotation = "nginx.ingress.kubernetes.io/"

// renderIngresses stands in for the controller of ingress-nginx 1.15. It returns a configuration for plain nginx that handles the
// Ingresses as the controller's does, and exempts what the guide does. Plain nginx can't escape a URI, so a map knows those of the tests' logins.
func renderIngresses(t *testing.T, manifests string) string {
	var locations []string
	var everywhere string
	for text := range strings.SplitSeq(manifests, "\n---\n") {
		var object struct {
			Metadata struct{ Annotations map[string]string }
			Data     map[string]string
			Spec     struct {
				Rules []struct {
					HTTP struct{ Paths []struct{ Path string } }
				}
			}
		}
		must.Do(t, yaml.Unmarshal([]byte(text), &object))
		for name, value := range object.Data {
			everywhere += fmt.Sprintf("proxy_set_header %s %q;\n", name, value)
		}
		for _, rule := range object.Spec.Rules { // in the sample, each path is longer than the one before, and the longest comes first
			locations = slices.Insert(locations, 0, renderLocation(t, len(locations), rule.HTTP.Paths[0].Path, object.Metadata.Annotations))
		}
	}
	for _, exempt := range regexp.MustCompile(`- path: (\S+)`).FindAllStringSubmatch(read(t, "../docs/ingress.md"), -1) {
		locations = slices.Insert(locations, 0, renderLocation(t, len(locations), exempt[1], nil))
	}
	return `
		proxy_headers_hash_bucket_size 128;
		upstream holdfast { server 127.0.0.1:8081; server 127.0.0.1:8082; server 127.0.0.1:8083; }
		map $http_upgrade $connection_upgrade { default upgrade; "" ""; }
		map $request_uri $escaped_request_uri {
			default %2F;
			/admin/a%2Fb?x=1&y=%26 %2Fadmin%2Fa%252Fb%3Fx%3D1%26y%3D%2526;
			/page?a=1&b=%26 %2Fpage%3Fa%3D1%26b%3D%2526;
		}
		server { listen 8000; access_log off; proxy_http_version 1.1; client_max_body_size 1g;
		` + strings.ReplaceAll(strings.Join(locations, ""), "EVERYWHERE", everywhere) + "}"
}

func renderLocation(t *testing.T, id int, path string, annotations map[string]string) string {
	check, signIn := annotations[annotation+"auth-url"], annotations[annotation+"auth-signin"]
	if !regexp.MustCompile(`^[\w.~/:,?&=$-]*$`).MatchString(check + signIn) {
		t.Fatalf("ingress-nginx would reject a character in %s or %s", check, signIn)
	}
	buffers := fmt.Sprintf("proxy_buffer_size %s; proxy_buffers 4 %[1]s;\n", cmp.Or(annotations[annotation+"proxy-buffer-size"], "4k"))
	if size := annotations[annotation+"proxy-busy-buffers-size"]; size != "" {
		buffers += "proxy_busy_buffers_size " + size + ";\n"
	}
	var before, auth string
	if check != "" {
		before = fmt.Sprintf(`location = /check-%d { internal; %s
			proxy_pass_request_body off; proxy_set_header Content-Length ""; proxy_set_header X-Forwarded-For $remote_addr;
			proxy_set_header X-Original-URL $scheme://$http_host$request_uri; proxy_set_header X-Original-Method $request_method;
			proxy_set_header X-Auth-Request-Redirect $request_uri; set $target %q; proxy_pass $target; }`, id, buffers, check)
		auth = fmt.Sprintf("auth_request /check-%d;\n", id)
		for i, name := range strings.Split(annotations[annotation+"auth-response-headers"], ", ") {
			auth += fmt.Sprintf("auth_request_set $copy%d $upstream_http_%s; proxy_set_header %s $copy%[1]d;\n", i, strings.ReplaceAll(name, "-", "_"), name)
		}
	}
	if signIn != "" {
		before += fmt.Sprintf("location @login%d { return 302 %s; }\n", id, signIn)
		auth += fmt.Sprintf("error_page 401 = @login%d;\n", id)
	}
	backend := "127.0.0.1:3000"
	if strings.Contains(path, "callback") {
		backend = "holdfast"
	}
	return fmt.Sprintf(`%s location ~* "^%s" { %s %s EVERYWHERE
		proxy_set_header Host $http_host; proxy_set_header X-Forwarded-Host $http_host; proxy_set_header X-Forwarded-For $remote_addr;
		proxy_set_header X-Forwarded-Proto $scheme; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $connection_upgrade;
		proxy_pass http://%s; }`, before, path, buffers, auth, backend)
}

// behindIngressNginx returns the request with what docs/ingress.md says about ingress-nginx.
func (r proxyRequest) behindIngressNginx() proxyRequest {
	switch {
	case strings.HasPrefix(r.line, "OPTIONS ") || r.statuses == "401":
		r.statuses = "302"
	case r.statuses == "400" && strings.Contains(r.line, "public/"):
		r.headers, r.statuses = "Accept: */*", "200 400 403" // nothing guards an exempt path
	case r.statuses == "400":
		r.statuses = "400 403"
	}
	return r
}

// No test runs Envoy, which sends the check only the headers that its configuration lists.
func TestForwardAuth_EnvoyForwardsWhatTheCheckNeeds(t *testing.T) {
	sample := read(t, "forward-auth/envoy/envoy.yaml")
	must.Do(t, yaml.Unmarshal([]byte(sample), new(any)))
	for _, want := range []string{
		"- exact: cookie\n", "- exact: origin\n", "- prefix: sec-\n", "- exact: accept\n", "key: x-forwarded-for,",
		"retry_policy: *retry", "max_interval: 6s", "max_retries: 1024",
	} {
		if !strings.Contains(sample, want) {
			t.Errorf("the sample lacks %q", want)
		}
	}
	if checks := strings.Count(sample, "path_prefix:"); strings.Count(sample, "&proxy=envoy&uri=\n") != checks || strings.Count(sample, "to-check\n") != checks {
		t.Error("a check of the sample lacks the end of its prefix, or the list of headers")
	}
}
