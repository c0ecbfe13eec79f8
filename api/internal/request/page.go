package request

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"html/template"
	"net/http"
	"strings"

	"github.com/holdfastdb/holdfast/session"
)

// Page is a message for a person at a browser, with at most one thing to do next.
type Page struct {
	Title, Text string
	Link, Form  string // where Action leads: by GET, or by POST
	Action      string
	// InFrame lets any page embed this one, and opens Link in a new tab. Never set it with Form, whose button could be clickjacked.
	InFrame bool
}

const pageStyle = `:root{color-scheme:light dark}body{font:1rem/1.5 system-ui,sans-serif;max-width:36rem;margin:20vh auto 0;padding:0 1rem}` +
	`h1{font-size:1.25rem}button{font:inherit;padding:.4rem 1rem}`

var (
	pageTemplate = template.Must(template.New("page").Parse(`<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>{{.Title}}</title>
<link rel="icon" href="data:,"><style>` + pageStyle + `</style></head>
<body><h1>{{.Title}}</h1>{{with .Text}}<p>{{.}}</p>{{end}}
{{- if .Link}}<p><a href="{{.Link}}"{{if .InFrame}} target="_blank"{{end}}>{{.Action}}</a></p>{{end}}
{{- if .Form}}<form method="post" action="{{.Form}}"><button>{{.Action}}</button></form>{{end}}</body></html>
`))
	styleHash  = sha256.Sum256([]byte(pageStyle))
	pagePolicy = noFrames[0] + "; img-src data:; style-src 'sha256-" + base64.StdEncoding.EncodeToString(styleHash[:]) + "'"
)

func (c *Call) ShowPage(status int, p Page) error {
	var body bytes.Buffer
	if err := pageTemplate.Execute(&body, p); err != nil {
		return err
	}
	c.SetHeader(HeaderContentType, "text/html; charset=utf-8")
	policy := pagePolicy
	if p.InFrame {
		policy = strings.Replace(policy, "; frame-ancestors 'none'", "", 1)
	}
	c.SetHeader("Content-Security-Policy", policy)
	c.SetHeader("Referrer-Policy", "same-origin") // the callback's URL has the login's code
	c.Scripted = true                             // the policy is set
	return c.Send(status, body.Bytes())
}

// problemPage is the page for an error on a route that people open.
func problemPage(code session.Code, detail string) Page {
	switch kind := ProblemTypes[code]; {
	case code == session.CodeSessionInvalid:
		return Page{Title: "You aren't logged in.", Link: "/", Action: "Go to the start page"}
	case kind.Status >= http.StatusInternalServerError:
		return Page{Title: "The login service is unavailable.", Text: "You haven't been logged out. Reload this page in a moment. The reason: " + detail}
	default:
		return Page{Title: kind.Title, Text: detail}
	}
}

func AcceptsHTML(h http.Header) bool { return strings.Contains(h.Get("Accept"), "text/html") }
