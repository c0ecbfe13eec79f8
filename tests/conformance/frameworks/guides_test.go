package frameworks

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

// onPhone runs apps/phone.js against an application. The arguments are the paths of its login and its list, a user, and a password.
func onPhone(t *testing.T, site string, link *link, args ...string) {
	t.Helper()
	proxy := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(site))(t))
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("X-Forwarded-Proto", "http") // SvelteKit would assume https
		proxy.ServeHTTP(w, r)
	}))
	defer front.Close()
	outage := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { link.isDown.Store(true) }))
	defer outage.Close()
	defer link.isDown.Store(false)
	must.Do(t, build("apps", append(tool("node", "phone.js", front.URL, outage.URL)(t), args...)...))
}

// codeIn returns a code block of a guide: the first one that follows a text.
func codeIn(t *testing.T, guide, after, language string) string {
	t.Helper()
	_, rest, _ := strings.Cut(string(must.Get(os.ReadFile("../../../docs/"+guide))(t)), after)
	found := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(rest)
	if found == nil {
		t.Fatalf("%s has no block of %s after %q", guide, language, after)
	}
	return found[1]
}

const devicesSection = "## Show a user's devices"

// guides write an application into a directory, and return its command, followed by the arguments of onPhone.
var guides = map[string]func(t *testing.T, dir string) (command, args []string){
	"Express":   expressGuide("express"),
	"Express 4": expressGuide("express-4"),
	"FastAPI": func(t *testing.T, dir string) (command, args []string) {
		save(t, dir, "shop.py", codeIn(t, "python.md", "### FastAPI", "python")+codeIn(t, "python.md", devicesSection, "python"))
		return tool("uvicorn", "shop:app", "--host=$HOST", "--port=$PORT")(t), []string{"/login", "/devices", newUser(), "countess"}
	},
	"Flask": func(t *testing.T, dir string) (command, args []string) {
		save(t, dir, "shop.py", codeIn(t, "python.md", "### Flask", "python")+codeIn(t, "python.md", "\nIn Flask:", "python"))
		return gunicorn("shop:app", "--threads=4")(t), []string{"/login", "/devices", newUser(), "countess"}
	},
	"Go": func(t *testing.T, dir string) (command, args []string) {
		save(t, dir, "main.go", strings.NewReplacer(
			`"log"`, `"html/template"; "log"; "os"`, `"127.0.0.1:8000"`, "os.Args[1]",
			"mux := http.NewServeMux()\n", "mux := http.NewServeMux()\n"+codeIn(t, "go.md", devicesSection, "go"),
		).Replace(codeIn(t, "go.md", "Save this", "go")))
		must.Do(t, build(dir, "go", "build", "-o", "shop", "main.go"))
		return []string{"./shop", "$HOST:$PORT"}, []string{"/login", "/devices", newUser(), "countess"}
	},
	"Django": func(t *testing.T, dir string) (command, args []string) {
		must.Do(t, build(dir, tool("django-admin", "startproject", "shop", ".")(t)...))
		settings := regexp.MustCompile(`(?s)<<'END'\n(.*)END`).FindStringSubmatch(codeIn(t, "django.md", "## The first login", "sh"))[1]
		generated := string(must.Get(os.ReadFile(filepath.Join(dir, "shop/settings.py")))(t))
		save(t, dir, "shop/settings.py", generated+settings+`del HOLDFAST["ADDRESSES"]`)
		save(t, dir, "shop/urls.py", codeIn(t, "django.md", "Save this", "python")+codeIn(t, "django.md", devicesSection, "python"))
		script := `"$0" manage.py migrate && "$0" manage.py createsuperuser --noinput --username ada --email ada@example.org &&
			exec "$0" manage.py runserver --noreload $HOST:$PORT`
		return []string{"sh", "-c", script, toolPath(t, "python")}, []string{"/admin/login/", "/devices/", "ada", "countess"}
	},
}

// expressGuide returns the entry of guides for one of the packages of Express.
func expressGuide(express string) func(t *testing.T, dir string) (command, args []string) {
	return func(t *testing.T, dir string) (command, args []string) {
		code := codeIn(t, "express.md", "Save this", "js") + codeIn(t, "express.md", devicesSection, "js")
		save(t, dir, "shop.mjs", strings.NewReplacer(
			`from "express"`, `from "`+express+`"`,
			`"ada"`, `"`+express+`"`, // the guides share a cluster, so each needs its own user
		).Replace(code))
		return tool("node", "shop.mjs")(t), []string{"/login", "/devices", express, "lighthouse"}
	}
}

func save(t *testing.T, dir, name, code string) {
	must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(code), 0o600))
}

func TestGuides_HaveSafeDeviceListsAndOutagePages(t *testing.T) {
	t.Parallel()
	cluster := nodes.Start(t)
	for name, write := range guides {
		t.Run(name, func(t *testing.T) {
			dir := must.Get(os.MkdirTemp(".", "guide.generated."))(t) // below node_modules' directory, and in this Go module
			t.Cleanup(func() { must.Do(t, os.RemoveAll(dir)) })
			command, args := write(t, dir)
			link := newLink(t, cluster)
			site, _ := serve(t, dir, cluster, command, append(link.env,
				"SESSION_SECRET=secret", "DJANGO_SUPERUSER_PASSWORD=countess", "PYTHONPATH=../../../../client/python:../../../../client/django", "PYTHONDONTWRITEBYTECODE=1"))
			onPhone(t, site, link, args...)
		})
	}
}
