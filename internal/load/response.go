package load

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http/httputil"
	"slices"
	"strconv"
)

// errMalformed means that a response is not one that a node sends.
var errMalformed = errors.New("malformed response")

// response is what a client needs of an HTTP response. Its slices are valid until the client reads the next one.
type response struct {
	status      int
	node, index []byte // values of the headers Holdfast-Node and Holdfast-Index
	closes      bool   // the server closes the connection after this response
	body        []byte
}

// read reads a response. The client uses it instead of http.ReadResponse, with which it would need half as much processor time
// again.
func (r *response) read(in *bufio.Reader) error {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return err
	}
	if len(line) < len("HTTP/1.1 200") || string(line[:9]) != "HTTP/1.1 " {
		return fmt.Errorf("%w: status line", errMalformed)
	}
	status, err := strconv.ParseUint(string(line[9:12]), 10, 16)
	if err != nil {
		return fmt.Errorf("%w: status code", errMalformed)
	}
	*r = response{status: int(status), node: r.node[:0], index: r.index[:0], body: r.body[:0]}
	length, known, chunked := uint64(0), status == 204, false
	for {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return err
		}
		name, value, _ := bytes.Cut(bytes.TrimSpace(line), []byte{':'})
		value = bytes.TrimSpace(value)
		switch {
		case len(name) == 0 && chunked:
			return r.readChunks(in)
		case len(name) == 0 && !known:
			return fmt.Errorf("%w: no valid Content-Length", errMalformed)
		case len(name) == 0:
			r.body = slices.Grow(r.body, int(length))[:length]
			_, err := io.ReadFull(in, r.body)
			return err
		case bytes.EqualFold(name, []byte("Content-Length")):
			length, err = strconv.ParseUint(string(value), 10, 20) // a session has at most 64 KiB of data
			known = err == nil
		case bytes.EqualFold(name, []byte("Transfer-Encoding")):
			chunked = bytes.EqualFold(value, []byte("chunked"))
		case bytes.EqualFold(name, []byte("Connection")):
			r.closes = bytes.EqualFold(value, []byte("close"))
		case bytes.EqualFold(name, []byte("Holdfast-Node")):
			r.node = append(r.node, value...)
		case bytes.EqualFold(name, []byte("Holdfast-Index")):
			r.index = append(r.index, value...)
		}
	}
}

// readChunks reads a chunked body. Nodes send none, but a proxy may.
func (r *response) readChunks(in *bufio.Reader) (err error) {
	if r.body, err = io.ReadAll(httputil.NewChunkedReader(in)); err != nil {
		return err
	}
	for { // the trailers end with an empty line
		line, err := in.ReadSlice('\n')
		if err != nil || len(bytes.TrimSpace(line)) == 0 {
			return err
		}
	}
}

// member returns the first string member with the given name in the body, or nil if there is none. It does not decode escapes,
// because tokens and error codes contain none.
func (r *response) member(name string) []byte {
	_, rest, _ := bytes.Cut(r.body, []byte(`"`+name+`":"`))
	value, _, _ := bytes.Cut(rest, []byte{'"'})
	return value
}
