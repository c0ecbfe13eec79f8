package frameworks

import (
	"html"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

// recipes has the arguments of Node.js that build and start each application of docs/frameworks.md.
var recipes = map[string]struct{ build, start string }{
	"SvelteKit":    {"../../node_modules/.bin/vite build", "build"},
	"Nuxt":         {"../../node_modules/.bin/nuxt build", ".output/server/index.mjs"},
	"React Router": {"../../node_modules/.bin/react-router build", "../../node_modules/.bin/react-router-serve build/server/index.js"},
	"Hono":         {"", "src/index.ts"},
}

// cook writes the files of a recipe into a new application, builds it, and returns its directory.
func cook(t *testing.T, name string) string {
	skeleton := filepath.Join("recipes", strings.ReplaceAll(strings.ToLower(name), " ", "-"))
	dir := skeleton + ".generated.d" // below node_modules' directory
	must.Do(t, os.RemoveAll(dir))
	t.Cleanup(func() { must.Do(t, os.RemoveAll(dir)) })
	must.Do(t, os.CopyFS(dir, os.DirFS(skeleton)))
	_, section, _ := strings.Cut(string(must.Get(os.ReadFile("../../docs/frameworks.md"))(t)), "\n## "+name+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, file := range regexp.MustCompile("(?s)```\\w+\n((?://|<!--) (\\S+).*?)```").FindAllStringSubmatch(section, -1) {
		path := filepath.Join(dir, file[2])
		must.Do(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must.Do(t, os.WriteFile(path, []byte(file[1]), 0o600))
	}
	if args := recipes[name].build; args != "" {
		must.Do(t, build(dir, tool("node", strings.Fields(args)...)(t)...))
	}
	return dir
}

var (
	formTag   = regexp.MustCompile(`(?s)<form[^>]*?action="([^"]*)".*?</form>`)
	buttonTag = regexp.MustCompile(`value="([0-9a-f-]{36})"`)
)

// submit sends the form of a page that has a text, with these fields and the id in its button.
func (r *response) submit(text string, fields url.Values, headers ...string) *response {
	b := r.browser
	b.t.Helper()
	for _, form := range formTag.FindAllStringSubmatch(r.text, -1) {
		if !strings.Contains(form[0], text) {
			continue
		}
		if button := buttonTag.FindStringSubmatch(form[0]); button != nil {
			fields = url.Values{"id": button[1:]}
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
	page := regexp.MustCompile(`(?s)<!--.*?-->|<script.*?</script>`).ReplaceAllString(r.want(200).text, "")
	if strings.Count(page, text) != times {
		r.failf("want %q %d times in %s", text, times, page)
	}
	return r
}

func TestRecipes(t *testing.T) {
	t.Parallel()
	cluster := nodes.Start(t)
	for name, recipe := range recipes {
		t.Run(name, func(t *testing.T) {
			s, link := &shop{framework: framework{cookie: "__Host-holdfast"}}, newLink(t, cluster)
			command := tool("node", strings.Fields(recipe.start)...)(t)
			s.url, s.Program = serve(t, cook(t, name), cluster, command, append(link.env, "PROTOCOL_HEADER=x-forwarded-proto"))
			followTheGuide(t, s, link)
		})
	}
}

func followTheGuide(t *testing.T, s *shop, link *link) {
	const page, firefox = "Accept: text/html", "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:150.0) Gecko/20100101 Firefox/150.0"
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

	list := laptop.get("/", page).wantText("Hello "+user, 1).wantText("Log out", 2).wantText("(this device)", 1)
	if !list.lists("Vary", "Cookie") && !list.lists("Cache-Control", "private") {
		list.failf("want headers that keep the page from other users")
	}
	list.submit("Firefox on Linux", nil)
	phone.get("/", page).wantText("Log in", 1)

	link.isDown.Store(true)
	laptop.get("/", page).want(503).wantNoCookie()
	link.isDown.Store(false)

	laptop.get("/", page).wantText("Log out", 1).submit("(this device)", nil)
	laptop.get("/", page).wantText("Log in", 1)
	list.submit("(this device)", nil).want(401)
}
