package httpconn

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"testing"
)

func FuzzHeadScan(f *testing.F) {
	f.Add([]byte("GET / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabcGET / HTTP/1.1\r\n\r\n"), uint8(7))
	f.Add([]byte("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\nContent-Length: 3\r\n\r\n"), uint8(1))
	f.Add([]byte("GET / HTTP/1.1\r\nA: b\r\n c\r\n\r\n"), uint8(3))
	f.Fuzz(func(t *testing.T, raw []byte, step uint8) {
		if step == 0 {
			return
		}
		// The position and the reason of a rejection must not depend on how the bytes are split into chunks.
		var whole, pieces headScan
		keep, why := whole.feed(raw)
		at, got := 0, NotRejected
		for chunk := range chunks(raw, int(step)) {
			n, rejected := pieces.feed(chunk)
			at += n
			if got = rejected; got != NotRejected {
				break
			}
		}
		if why != got {
			t.Errorf("whole %d at %d, in pieces %d at %d", why, keep, got, at)
		}
		if keep > len(raw) || at > len(raw) {
			t.Errorf("%d and %d of %d bytes", keep, at, len(raw))
		}
	})
}

func chunks(raw []byte, size int) func(func([]byte) bool) {
	return func(yield func([]byte) bool) {
		for len(raw) > 0 {
			n := min(size, len(raw))
			if !yield(bytes.Clone(raw[:n])) {
				return
			}
			raw = raw[n:]
		}
	}
}

// FuzzHeadScanSeesTheRequestsOfNetHTTP compares headScan with net/http on the same bytes: where net/http finds the end
// of a request, headScan must expect the beginning of the next.
func FuzzHeadScanSeesTheRequestsOfNetHTTP(f *testing.F) {
	f.Add([]byte("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\nabcGET /a HTTP/1.1\r\nHost: x\r\n\r\nGET / HTTP/1.0\r\n\r\n"))
	f.Add([]byte("POST / HTTP/1.0\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nGET / HTTP/1.1\r\nHost: x\r\n\r\n"))
	f.Add([]byte("POST / HTTP/1.1\r\nHost: x\r\ncontent-length:\t0003 \r\n\r\nabcGET / HTTP/1.1\r\nHost: x\r\n\r\n"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		var scan headScan
		begins := make(map[int]bool)
		for i := range raw {
			if _, why := scan.feed(raw[i : i+1]); why != NotRejected {
				raw = raw[:i]
				break
			}
			begins[i+1] = scan.size == 0 && scan.body == 0 && !scan.stopped
		}
		left := bytes.NewReader(raw)
		reader := bufio.NewReader(left)
		for {
			request, err := http.ReadRequest(reader)
			if err != nil {
				return
			}
			if _, err := io.Copy(io.Discard, request.Body); err != nil || len(request.TransferEncoding) > 0 {
				return // net/http closes the connection after this request
			}
			if at := len(raw) - left.Len() - reader.Buffered(); !begins[at] {
				t.Fatalf("net/http sees a request end at %d of %q", at, raw)
			}
		}
	})
}
