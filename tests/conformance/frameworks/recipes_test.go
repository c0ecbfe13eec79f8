package frameworks

import (
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

// recipe is an application of docs/frameworks.md. Its commands are arguments of Node.js.
type recipe struct {
	build []string // also checks the types
	start string
	login string                  // the target of the login form
	more  func(*testing.T, *shop) // tests the routes that the skeleton adds
}

const bin = "../../node_modules/.bin/"

var recipes = map[string]recipe{
	"SvelteKit":    {[]string{"vite build", "svelte-check --fail-on-warnings"}, "build", "/?/login", postToOwnEndpoint},
	"Nuxt":         {[]string{"nuxt prepare", "vue-tsc --build --noEmit", "nuxt build"}, ".output/server/index.mjs", "/api/login", nil},
	"React Router": {[]string{"react-router typegen", "tsc", "react-router build"}, bin + "react-router-serve build/server/index.js", "/?index", nil},
	"Hono":         {[]string{"tsc"}, "src/index.ts", "/login", func(t *testing.T, s *shop) { returnFetchedResponse(t, s); cacheInsideTheVisit(t, s) }},
}

// cook writes the files of a recipe into a new application, builds it, and returns its directory.
func cook(t *testing.T, name string) string {
	skeleton := filepath.Join("recipes", strings.ReplaceAll(strings.ToLower(name), " ", "-"))
	dir := skeleton + ".generated.d" // below node_modules' directory
	must.Do(t, os.RemoveAll(dir))
	t.Cleanup(func() { must.Do(t, os.RemoveAll(dir)) })
	must.Do(t, os.CopyFS(dir, os.DirFS(skeleton)))
	_, section, _ := strings.Cut(string(must.Get(os.ReadFile("../../../docs/frameworks.md"))(t)), "\n### "+name+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, file := range regexp.MustCompile("(?s)```\\w+\n((?://|<!--) (\\S+).*?)```").FindAllStringSubmatch(section, -1) {
		path := filepath.Join(dir, file[2])
		must.Do(t, os.MkdirAll(filepath.Dir(path), 0o700))
		more, _ := os.ReadFile(path) // the skeleton can continue a file
		must.Do(t, os.WriteFile(path, append([]byte(file[1]), more...), 0o600))
	}
	for _, args := range recipes[name].build {
		must.Do(t, build(dir, tool("node", strings.Fields(bin+args)...)(t)...))
	}
	return dir
}

var formTag = regexp.MustCompile(`(?s)<form[^>]*?action="([^"]*)".*?</form>`)

// submit sends the form of a page that has a text, with these fields, or with the device in whose row the text is.
func (r *response) submit(text string, fields url.Values, headers ...string) *response {
	b := r.browser
	b.t.Helper()
	for _, form := range formTag.FindAllStringSubmatch(r.text, -1) {
		if !strings.Contains(form[0], text) {
			continue
		}
		before, _, _ := strings.Cut(form[0], text)
		if ids := regexp.MustCompile(`value="([0-9a-f-]{36})"`).FindAllStringSubmatch(before, -1); ids != nil {
			fields = url.Values{"id": ids[len(ids)-1][1:]}
		}
		action := must.Get(r.Request.URL.Parse(html.UnescapeString(form[1])))(b.t).RequestURI()
		usual := []string{"Content-Type: application/x-www-form-urlencoded", "Accept: text/html", "Origin: " + b.shop.url, "X-Forwarded-Proto: http"}
		return b.receive(transport.RoundTrip(b.request(http.MethodPost, action, []byte(fields.Encode()), append(usual, headers...)...)))
	}
	r.failf("want a form with %q", text)
	return nil
}

func (r *response) wantText(text string, times int) *response {
	r.browser.t.Helper()
	shown := regexp.MustCompile(`(?s)<!--.*?-->|<script.*?</script>`).ReplaceAllString(r.want(200).text, "")
	if strings.Count(shown, text) != times {
		r.failf("want %q %d times in %s", text, times, shown)
	}
	return r
}

func TestRecipes_WorkAsDocumented(t *testing.T) {
	t.Parallel()
	cluster := nodes.Start(t)
	for name, recipe := range recipes {
		t.Run(name, func(t *testing.T) {
			s, link := &shop{framework: framework{cookie: "__Host-holdfast"}}, newLink(t, cluster)
			command := tool("node", strings.Fields(recipe.start)...)(t)
			s.url, s.Program = serve(t, cook(t, name), cluster, command, append(link.env, "PROTOCOL_HEADER=x-forwarded-proto"))
			followTheGuide(t, s, link)
			if recipe.more != nil {
				recipe.more(t, s)
			}
			onPhone(t, s.url, link, recipe.login, "/", newUser(), "lighthouse")
		})
	}
}

const page = "Accept: text/html"

func followTheGuide(t *testing.T, s *shop, link *link) {
	const firefox = "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:150.0) Gecko/20100101 Firefox/150.0"
	laptop, phone, user := s.browser(t), s.browser(t), newUser()
	form := laptop.get("/", page).wantText("Log in", 1)
	form.submit("Log in", url.Values{"user": {user}, "password": {"wrong"}}).want(403).wantNoCookie()
	login := url.Values{"user": {user}, "password": {"lighthouse"}}
	if r := form.submit("Log in", login, "Origin: https://evil.example").wantNoCookie(); r.StatusCode < 400 || r.StatusCode >= 500 {
		r.failf("want a rejection")
	}
	if r := form.submit("Log in", login); r.cookie() == nil || r.cookie().MaxAge != 0 || len(r.Cookies()) != 2 {
		r.failf("want the token in a cookie that ends with the browser, and the index")
	}
	login.Set("remember", "on")
	if r := phone.get("/", page).submit("Log in", login, firefox); r.cookie() == nil || r.cookie().MaxAge == 0 {
		r.failf("want a cookie that outlives the browser")
	}

	list := laptop.get("/", page).wantText("Hello "+user, 1).wantText(`type="radio"`, 2).wantText("(this device)", 1)
	if !list.lists("Vary", "Cookie") && !list.lists("Cache-Control", "private") {
		list.failf("want headers that keep the page from other users")
	}
	list.submit("Firefox on Linux", nil)
	phone.get("/", page).wantText("Log in", 1)

	link.isDown.Store(true)
	laptop.get("/", page).want(503).wantNoCookie()
	laptop.get("/account", page).want(503).wantNoCookie()
	link.isDown.Store(false)

	laptop.get("/", page).wantText(`type="radio"`, 1).submit("(this device)", nil)
	laptop.get("/", page).wantText("Log in", 1)
	list.submit("(this device)", nil).want(401)

	for _, b := range []*browser{laptop, phone} {
		b.get("/", page).submit("Log in", login)
		b.get("/account", page).wantText("Account of "+user, 1)
	}
	laptop.get("/", page).submit("Log out everywhere", url.Values{"everywhere": {""}})
	for _, b := range []*browser{laptop, phone} {
		if r := b.get("/account", page); r.Header.Get("Location") != "/" || strings.Contains(r.text, user) {
			r.failf("want a redirect to the login form")
		}
	}
}

// SvelteKit's event.fetch gives a request to the application's own endpoint an Origin, but no Host.
func postToOwnEndpoint(t *testing.T, s *shop) {
	b := s.browser(t)
	b.get("/", page).submit("Log in", url.Values{"user": {newUser()}, "password": {"lighthouse"}})
	b.post("/buy", nil, "Origin: "+s.url, "X-Forwarded-Proto: http").wantText(`{"cart":["book"]}`, 1)
	b.post("/cart", nil, "Origin: https://evil.example", "X-Forwarded-Proto: http").want(403)
}

// The headers of a fetched response can't be changed, so finish returns a new response.
func returnFetchedResponse(t *testing.T, s *shop) {
	upstream := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Vary", "Accept-Language")
		w.Header().Set("Set-Cookie", "theme=dark")
	}))
	defer upstream.Close()
	r := s.browser(t).get("/relay?from=" + upstream.URL).want(200)
	if !r.lists("Vary", "Accept-Language", "Cookie") || r.cookie() == nil || len(r.Cookies()) != 3 {
		r.failf("want the upstream's headers and the session's")
	}
}

func cacheInsideTheVisit(t *testing.T, s *shop) {
	for _, user := range []string{newUser(), newUser()} {
		b := s.browser(t)
		b.get("/", page).submit("Log in", url.Values{"user": {user}, "password": {"lighthouse"}})
		b.get("/cached").wantText(user, 1)
		b.get("/cached-response").wantText(user, 1)
		if r := b.get("/translated").want(200); !r.lists("Vary", "Accept-Language", "Cookie") {
			r.failf("want the handler's Vary and the session's")
		}
	}
}

func TestExpressGuide_WorksAsDocumented(t *testing.T) {
	t.Parallel()
	cluster := nodes.Start(t)
	host, port, _ := strings.Cut(nodes.FreeAddresses(t, 1)[0], ":")
	must.Do(t, build("apps", "env", "HOLDFAST_ADDR="+strings.Join(cluster.Addresses(), ","), "HOLDFAST_KEY="+cluster.Key, "SHOP_DIR="+t.TempDir(),
		"REDIS_HOST="+host, "REDIS_PORT="+port, toolPath(t, "node"), "--test", "--test-timeout=120000", "--test-force-exit", "express-guide.test.js"))
}
