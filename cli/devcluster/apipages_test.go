package devcluster

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// apiSpec has the parts of docs/openapi.yaml that the pages in docs/api show.
type apiSpec struct {
	Info struct{ Description string }
	Tags []struct {
		Name, Description string
		Title             string   `yaml:"x-displayName"`
		Order             []string `yaml:"x-order"`
	}
	Paths      map[string]map[string]yaml.Node
	Components struct {
		Parameters    map[string]parameter
		RequestBodies map[string]message `yaml:"requestBodies"`
		Responses     map[string]message
		Schemas       map[string]*schema
	}

	operations map[string]*operation // by ID
}

type operation struct {
	ID                   string `yaml:"operationId"`
	Summary, Description string
	After                string                    `yaml:"x-after"` // the operation whose example must run first
	Samples              []struct{ Source string } `yaml:"x-codeSamples"`
	Parameters           []parameter
	Body                 message `yaml:"requestBody"`
	Responses            map[string]message

	method, path string
}

type parameter struct {
	Ref                   string `yaml:"$ref"`
	Name, In, Description string
	Required              bool
	Schema                *schema
}

// message is a request's body or a response.
type message struct {
	Ref         string `yaml:"$ref"`
	Description string
	Headers     map[string]parameter
	Content     map[string]struct{ Schema *schema }
}

type schema struct {
	Ref         string `yaml:"$ref"`
	Description string
	Type, Const any
	Format      string
	Default     any
	Enum        []any
	Required    []string
	Items       *schema
	AnyOf       []*schema `yaml:"anyOf"`
	AllOf       []*schema `yaml:"allOf"`
	Properties  yaml.Node // keeps their order
}

func readAPISpec(t *testing.T) *apiSpec {
	t.Helper()
	spec := &apiSpec{operations: make(map[string]*operation)}
	must.Do(t, yaml.Unmarshal(must.Get(os.ReadFile("../../docs/openapi.yaml"))(t), spec))
	for path, methods := range spec.Paths {
		var shared []parameter
		if node, has := methods["parameters"]; has {
			must.Do(t, node.Decode(&shared))
			delete(methods, "parameters")
		}
		for method, node := range methods {
			op := &operation{method: strings.ToUpper(method), path: path}
			must.Do(t, node.Decode(op))
			op.Parameters = append(slices.Clone(shared), op.Parameters...)
			spec.operations[op.ID] = op
		}
	}
	return spec
}

const generatedAPI = "<!-- Generated from openapi.yaml: make docs -->\n\n"

// commonParameters are listed once, in docs/api/README.md.
var commonParameters = []string{"HoldfastSession", "IdempotencyKey", "Index", "Consistency", "ConsistencyQuery", "Authority", "ClientIP", "ClientUserAgent"}

// objects are the schemas that docs/api/objects.md describes.
var objects = []string{"Session", "Event", "Key", "AuditEntry", "Webhook", "ClusterStatus", "MembershipEffect", "AnyProblem"}

const aboutExamples = `## Run the examples

Every operation has an example, which you can paste into a shell with curl 7.82 or later. Start a cluster with
` + "`holdfast dev --forward-auth`" + `, and set these variables in the same directory:

` + "```sh" + `
HOLDFAST=http://127.0.0.1:8080
KEY=$(cat .holdfast-dev/service.key)
OPERATOR_KEY=$(cat .holdfast-dev/operator.key)
` + "```" + `

` + "`$TOKEN` and `$ID` are the `token` and `session.id` that you get when you [create a session](sessions.md#create-a-session)" + `. The
responses on these pages come from a real cluster. They omit the usual headers, and shorten secrets and long lists.

`

// indexPage returns docs/api/README.md.
func (spec *apiSpec) indexPage() string {
	var page strings.Builder
	intro, rules, _ := strings.Cut(spec.Info.Description, "\n\n")
	page.WriteString(generatedAPI + "# HTTP reference\n\n" + intro + " If you're new to the API, start with [the guide](../http.md). " +
		"Tools can read [openapi.yaml](../openapi.yaml), which nodes also serve at `/openapi.json`.\n\n| Page | What you can do |\n|---|---|\n")
	for _, tag := range spec.Tags {
		page.WriteString(tableRow("["+tag.Title+"]("+tag.Name+".md)", tag.Description))
	}
	page.WriteString(tableRow("[Objects](objects.md)", "Look up the fields of sessions, events, and errors."))
	page.WriteString("\n" + aboutExamples + rules + "\nThe [reference](../reference.md#error-codes) lists all codes.\n\n## Common parameters\n\n")
	var common []parameter
	for _, name := range commonParameters {
		common = append(common, spec.Components.Parameters[name])
	}
	return page.String() + spec.parameterTable(common)
}

// objectsPage returns docs/api/objects.md.
func (spec *apiSpec) objectsPage(t *testing.T) string {
	page := generatedAPI + "# Objects\n\nThese objects appear in several [responses](README.md). Later releases may add fields.\n"
	for _, name := range objects {
		page += "\n## " + objectName(name) + "\n\n" + spec.fieldTable(t, spec.Components.Schemas[name], "")
	}
	return page
}

func objectName(schema string) string { return strings.TrimPrefix(schema, "Any") }

// section describes an operation, with the response that its example got. It only names the parameters that the page has
// already described.
func (spec *apiSpec) section(t *testing.T, page string, op *operation, response string) string {
	var text strings.Builder
	fmt.Fprintf(&text, "\n## %s\n\n`%s %s`\n\n", strings.TrimSuffix(op.Summary, "."), op.method, op.path)
	if op.Description != "" {
		text.WriteString(strings.TrimSpace(op.Description) + "\n\n")
	}
	if before := spec.operations[op.After]; before != nil {
		fmt.Fprintf(&text, "This example follows the one for `%s %s`:\n\n", before.method, before.path)
	}
	fmt.Fprintf(&text, "```sh\n%s```\n\n```http\n%s\n```\n", op.Samples[0].Source, response)
	var own []parameter
	var above []string
	for _, p := range op.Parameters {
		name := path.Base(p.Ref)
		p = cmp.Or(spec.Components.Parameters[name], p)
		before, _, described := strings.Cut(page, strings.SplitAfterN(spec.parameterTable([]parameter{p}), "\n", 3)[2])
		switch {
		case slices.Contains(commonParameters, name):
		case described:
			title, _, _ := strings.Cut(before[strings.LastIndex(before, "\n## ")+4:], "\n")
			above = append(above, "[`"+p.Name+"`](#"+anchor(title)+")")
		default:
			own = append(own, p)
		}
	}
	if len(own) > 0 {
		text.WriteString("\n" + spec.parameterTable(own))
	}
	if len(above) > 0 {
		text.WriteString("\nParameters as above: " + strings.Join(above, ", ") + ".\n")
	}
	if table := spec.fieldTable(t, resolve(op.Body, spec.Components.RequestBodies).fields(), "request"); table != "" {
		text.WriteString("\n" + table)
	}
	for _, status := range slices.Sorted(maps.Keys(op.Responses)) {
		if status != "default" {
			text.WriteString(spec.responseText(t, status, resolve(op.Responses[status], spec.Components.Responses)))
		}
	}
	return text.String()
}

func (spec *apiSpec) responseText(t *testing.T, status string, response message) string {
	text := fmt.Sprintf("\n**%s**: %s", status, strings.TrimSpace(response.Description))
	body := response.fields()
	if body != nil && isObject(body) {
		return text + " The body is a " + spec.typeOf(body) + ".\n"
	}
	text += "\n"
	var headers []parameter
	for _, name := range slices.Sorted(maps.Keys(response.Headers)) {
		if header := response.Headers[name]; header.Description != "" {
			header.Name, header.In = name, "response header"
			headers = append(headers, header)
		}
	}
	if len(headers) > 0 {
		text += "\n" + spec.parameterTable(headers)
	}
	if table := spec.fieldTable(t, body, "response"); table != "" {
		text += "\n" + table
	}
	return text
}

func resolve(m message, named map[string]message) message {
	if m.Ref != "" {
		return named[path.Base(m.Ref)]
	}
	return m
}

// fields returns the schema of a body that has fields, or nil.
func (m message) fields() *schema {
	return cmp.Or(m.Content["application/json"].Schema, m.Content["application/x-www-form-urlencoded"].Schema)
}

func (spec *apiSpec) parameterTable(parameters []parameter) string {
	table := "| Parameter | In | Type | Meaning |\n|---|---|---|---|\n"
	for _, p := range parameters {
		table += tableRow("`"+p.Name+"`", p.In, spec.typeOf(p.Schema), meaning(p.Required && p.In != "path", p.Description, p.Schema))
	}
	return table
}

// fieldTable returns the table of a schema's fields, or "" if it has none.
func (spec *apiSpec) fieldTable(t *testing.T, s *schema, of string) string {
	rows := spec.fieldRows(t, s, "", of == "request")
	if rows == "" {
		return ""
	}
	return tableRow(map[string]string{"request": "Request field", "response": "Response field", "": "Field"}[of], "Type", "Meaning") + "|---|---|---|\n" + rows
}

func (spec *apiSpec) fieldRows(t *testing.T, s *schema, prefix string, request bool) (rows string) {
	switch {
	case s == nil || isObject(s):
		return ""
	case s.Ref != "":
		return spec.fieldRows(t, spec.Components.Schemas[path.Base(s.Ref)], prefix, request)
	case s.Items != nil:
		return spec.fieldRows(t, s.Items, strings.TrimSuffix(prefix, ".")+"[].", request)
	}
	for pair := range slices.Chunk(s.Properties.Content, 2) {
		name, field := pair[0].Value, new(schema)
		must.Do(t, pair[1].Decode(field))
		rows += tableRow("`"+prefix+name+"`", spec.typeOf(field), meaning(request && slices.Contains(s.Required, name), field.Description, field))
		rows += spec.fieldRows(t, field, prefix+name+".", request)
	}
	return rows
}

func isObject(s *schema) bool { return slices.Contains(objects, path.Base(s.Ref)) }

func meaning(required bool, description string, s *schema) string {
	if required {
		description = "**Required.** " + description
	}
	if s.Default != nil {
		description += fmt.Sprintf(" Default: `%v`.", s.Default)
	}
	return description
}

func (spec *apiSpec) typeOf(s *schema) string {
	name := path.Base(s.Ref)
	var choices []string
	switch {
	case isObject(s):
		return "[" + objectName(name) + "](objects.md#" + anchor(objectName(name)) + ")"
	case name == "Time" || s.Format == "date-time":
		choices = []string{"time"}
		if _, nullable := s.Type.([]any); nullable {
			choices = append(choices, "null")
		}
	case spec.Components.Schemas[name] != nil:
		return spec.typeOf(spec.Components.Schemas[name])
	case s.Ref != "":
		return "object"
	case s.Items != nil:
		return "array of " + spec.typeOf(s.Items)
	case s.Const != nil:
		return fmt.Sprintf("`%v`", s.Const)
	case s.Enum != nil:
		for _, value := range s.Enum {
			choices = append(choices, fmt.Sprintf("`%v`", value))
		}
		return strings.Join(choices, ", ")
	case s.AnyOf != nil:
		for _, choice := range s.AnyOf {
			choices = append(choices, spec.typeOf(choice))
		}
	default:
		choices = strings.Fields(strings.Trim(fmt.Sprint(cmp.Or(s.Type, "any")), "[]"))
	}
	return strings.Join(choices, " or ")
}
