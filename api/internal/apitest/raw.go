package apitest

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

// dial opens an HTTP/1 connection to the node, with TLS if the node requires it.
func (n *Node) dial() net.Conn {
	if n.Config.TLS == nil {
		return Must(n.Connect())
	}
	return tls.Client(Must(n.Connect()), &tls.Config{InsecureSkipVerify: true})
}

// Raw sends bytes and reads the responses until the connection ends or nothing more comes.
func (n *Node) Raw(chunks ...string) []Response {
	n.T.Helper()
	connection := n.dial()
	defer connection.Close()
	for _, chunk := range chunks {
		if _, err := io.WriteString(connection, chunk); err != nil {
			break // the server may already have closed the connection
		}
	}
	return ReadResponses(n.T, connection)
}

func ReadResponses(t *testing.T, connection net.Conn) []Response {
	t.Helper()
	_ = connection.SetReadDeadline(time.Now().Add(time.Minute))
	reader := bufio.NewReader(connection)
	var responses []Response
	for {
		response, err := http.ReadResponse(reader, nil)
		if err != nil {
			return responses
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil {
			t.Fatalf("the body of an answer: %v", err)
		}
		// docs/openapi.yaml describes error responses in the same way for every path, so check this one as a response of
		// /livez.
		if response.StatusCode >= 400 {
			if fault := CheckResponse(Must(http.NewRequest("GET", "http://any/livez", nil)), response, body); fault != nil {
				t.Errorf("an answer is against the contract: %v\n%s", fault, body)
			}
		}
		responses = append(responses, Response{t, response.StatusCode, response.Header, string(body), response.Close})
		if response.Close {
			if _, err := reader.ReadByte(); err == nil {
				t.Error("bytes follow the last answer")
			}
			return responses
		}
	}
}

const Closing = "Connection: close\r\n"

// DoUnchecked sends a request without checking the response against docs/openapi.yaml, because that check reads the whole
// response first.
func (n *Node) DoUnchecked(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	request := Must(http.NewRequestWithContext(ctx, method, n.URL+path, body))
	request.Header.Set("Authorization", "Bearer "+n.Operator)
	return n.Client.Transport.(*Contract).Next.RoundTrip(request)
}

// Begin sends such a request, and returns a channel for its error.
func (n *Node) Begin(ctx context.Context, method, path string) <-chan error {
	finished := make(chan error, 1)
	go func() {
		got, err := n.DoUnchecked(ctx, method, path, nil)
		if err == nil {
			err = got.Body.Close()
		}
		finished <- err
	}()
	return finished
}
