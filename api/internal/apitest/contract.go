package apitest

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/gorillamux"
	"go.uber.org/goleak"
)

// apiDocument loads docs/openapi.yaml. kin-openapi validates it as OpenAPI 3.1, and its schemas as JSON Schema 2020-12.
var apiDocument = sync.OnceValue(func() routers.Router {
	loader := openapi3.NewLoader()
	document, err := loader.LoadFromFile(documentPath())
	if err != nil {
		panic(err)
	}
	if err := document.Validate(context.Background()); err != nil {
		panic(err)
	}
	openapi3filter.RegisterBodyDecoder("text/html", openapi3filter.FileBodyDecoder)
	return Must(gorillamux.NewRouter(document))
})

// compileOnce keeps kin-openapi from compiling a schema again for every response.
var compileOnce = []openapi3.SchemaValidationOption{openapi3.WithJSONSchema2020Cache(new(openapi3.JSONSchema2020Cache))}

// Contract is an http.RoundTripper that checks every response against docs/openapi.yaml.
type Contract struct {
	T    *testing.T
	Next http.RoundTripper
}

func (c *Contract) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := c.Next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(response.Body)
	response.Body.Close()
	response.Body = io.NopCloser(bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if fault := CheckResponse(request, response, body); fault != nil {
		c.T.Errorf("%s %s answered %d against the contract: %v\n%s", request.Method, request.URL.Path, response.StatusCode, fault, body)
	}
	return response, nil
}

// seenResponses is the set of documented responses that the tests have received. Its keys are names as documented() returns them.
var seenResponses sync.Map

// documented returns a name for a documented response: the operation in docs/openapi.yaml and the status, or "default" instead
// of the status if the operation does not list it.
func documented(operation *openapi3.Operation, status int) string {
	if operation.Responses.Status(status) != nil {
		return operation.OperationID + " " + strconv.Itoa(status)
	}
	return operation.OperationID + " default"
}

// Main runs the tests of a package. They fail if they leak a goroutine, or don't receive every response that docs/openapi.yaml
// describes for the package's routes.
func Main(m *testing.M, name string) {
	// Ignore this goroutine of net/http: it sleeps for half a second before it closes a connection with an unread body.
	goleak.VerifyTestMain(everyResponse{m, name}, goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
}

// testedIn returns the package whose tests must receive a response. The tests of api provoke an error on every route.
func testedIn(path, status string) string {
	switch {
	case status == "default":
	case strings.HasPrefix(path, "/api/items/"):
		return "items"
	case strings.HasPrefix(path, "/cluster/"), path == "/api/audit/":
		return "operator"
	case strings.HasPrefix(path, "/auth/"), strings.HasSuffix(path, "/provider-tokens/"), strings.HasSuffix(path, "/access-token/"):
		return "forward"
	}
	return "api"
}

// documentPath finds docs/openapi.yaml from the directory of a package in api.
func documentPath() string {
	dir := Must(os.Getwd())
	return dir[:strings.LastIndex(filepath.ToSlash(dir), "/api")] + "/docs/openapi.yaml"
}

type everyResponse struct {
	*testing.M
	name string
}

func (m everyResponse) Run() int {
	code := m.M.Run()
	for _, name := range []string{"test.run", "test.skip", "test.fuzz", "test.bench", "test.list"} {
		if flag.Lookup(name).Value.String() != "" {
			return code
		}
	}
	document := Must(openapi3.NewLoader().LoadFromFile(documentPath()))
	for path, item := range document.Paths.Map() {
		for _, operation := range item.Operations() {
			for status := range operation.Responses.Map() {
				if _, ok := seenResponses.Load(operation.OperationID + " " + status); !ok && testedIn(path, status) == m.name {
					fmt.Fprintf(os.Stderr, "no test has seen the response %q of %s\n", status, operation.OperationID)
					code = 1
				}
			}
		}
	}
	return code
}

func CheckResponse(request *http.Request, response *http.Response, body []byte) error {
	asked := request.Clone(request.Context())
	var err error
	if asked.URL, err = url.Parse("http://any" + strings.TrimSuffix(request.URL.EscapedPath(), "/") + "/?" + request.URL.RawQuery); err != nil {
		return err
	}
	options := &openapi3filter.Options{IncludeResponseStatus: true, MultiError: true, SchemaValidationOptions: compileOnce}
	if asked.Method == http.MethodHead {
		asked.Method = http.MethodGet
		options.ExcludeResponseBody = true
	}
	route, params, err := apiDocument().FindRoute(asked)
	// If docs/openapi.yaml does not describe this method or path, the response must be a problem document. Problem
	// documents have the same schema for every path, so check this one as if the request had been a GET of its path, or
	// a GET of /livez/ if the path is unknown.
	for _, path := range []string{asked.URL.Path, "/livez/"} {
		if err == nil {
			break
		}
		if response.StatusCode < 400 {
			return fmt.Errorf("a success that is not described: %w", err)
		}
		asked.Method, asked.URL.Path = http.MethodGet, path
		route, params, err = apiDocument().FindRoute(asked)
	}
	if err != nil {
		return err
	}
	seenResponses.Store(documented(route.Operation, response.StatusCode), true)
	return openapi3filter.ValidateResponse(request.Context(), &openapi3filter.ResponseValidationInput{
		RequestValidationInput: &openapi3filter.RequestValidationInput{Request: asked, Route: route, PathParams: params},
		Status:                 response.StatusCode, Header: response.Header, Options: options,
		Body: io.NopCloser(bytes.NewReader(body)),
	})
}
