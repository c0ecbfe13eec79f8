package load

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestRun_CountsMalformedResponsesAndContinues(t *testing.T) {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	good := "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"
	chunked := "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1;x=y\r\n}\r\n0\r\nTrailer: z\r\n\r\n"
	responses := []string{good, "garbage\r\n\r\n", chunked, good + good, good, "HTTP/1.1 200 OK\r\nContent-Length: x\r\n\r\n", good, "HTTP/1.1 200 OK\r\n\r\n"}
	go func() {
		for i := 0; ; {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			for in := bufio.NewReader(conn); ; i++ {
				if _, err := http.ReadRequest(in); err != nil {
					break
				}
				io.WriteString(conn, responses[i%len(responses)])
			}
			conn.Close()
		}
	}()
	result := mustRun(t, Options{
		Addrs: []string{listener.Addr().String()}, Profile: Get, Clients: 1, Count: 80, Tokens: testTokens(t, 1), Timeout: 5 * time.Second,
	})
	if result.Operations+result.Errors != 80 || result.Errors != 40 || len(result.ErrorKinds) != 1 ||
		result.ErrorKinds[0].Code != "malformed_response" {
		t.Errorf("result %+v", result)
	}
}
