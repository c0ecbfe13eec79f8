package resp

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// Limits of the replies that a client accepts.
const (
	maxReplyDepth     = 8        // of nested arrays
	maxReplyTextBytes = 64 << 10 // of a line: errors and simple strings
)

// Kind is the type of a Reply: the byte with which the protocol marks it.
type Kind byte

// The kinds of replies. A RESP2 server sends only the first five and Null.
const (
	SimpleKind   Kind = '+'
	ErrorKind    Kind = '-'
	IntKind      Kind = ':'
	BulkKind     Kind = '$'
	ArrayKind    Kind = '*'
	NullKind     Kind = '_'
	BoolKind     Kind = '#'
	DoubleKind   Kind = ','
	BigIntKind   Kind = '('
	VerbatimKind Kind = '='
	MapKind      Kind = '%'
	SetKind      Kind = '~'
	PushKind     Kind = '>'
)

// Reply is a server's response to a command.
type Reply struct {
	Kind Kind
	Text string  // of every kind that has no elements; for Int too
	List []Reply // the elements of an array, set or push; the keys and values of a map in turn
}

// Int returns the number in a reply, and 0 if it holds none.
func (r Reply) Int() int64 {
	n, _ := strconv.ParseInt(r.Text, 10, 64)
	return n
}

// Error is the text of an error reply.
type Error string

func (e Error) Error() string { return string(e) }

// replyReader reads replies. Memory grows with the bytes that arrive, not with the lengths that the server announces.
type replyReader struct {
	in       *bufio.Reader
	maxBytes int // of one reply, with all its elements
	left     int // what remains of maxBytes
}

var errReplyTooLarge = errors.New("the server's reply is too large")

func (r *replyReader) read() (Reply, error) {
	r.left = r.maxBytes
	return r.element(0)
}

func (r *replyReader) element(depth int) (Reply, error) {
	line, err := r.line()
	if err != nil {
		return Reply{}, err
	}
	if line == "" || depth > maxReplyDepth {
		return Reply{}, ProtocolError("a reply has no type, or too many nested elements")
	}
	kind, text := Kind(line[0]), line[1:]
	switch kind {
	case SimpleKind, ErrorKind, IntKind, BoolKind, DoubleKind, BigIntKind, NullKind:
		return Reply{Kind: kind, Text: text}, nil
	case '!', BulkKind, VerbatimKind:
		return r.bulk(kind, text)
	case ArrayKind, SetKind, PushKind, MapKind:
		return r.list(kind, text, depth)
	}
	return Reply{}, ProtocolError(fmt.Sprintf("a reply has the unknown type %q", line[0]))
}

// line reads a line and removes its end.
func (r *replyReader) line() (string, error) {
	var long []byte
	for {
		part, err := r.in.ReadSlice('\n')
		if r.left -= len(part); r.left < 0 || len(long)+len(part) > maxReplyTextBytes {
			return "", errReplyTooLarge
		}
		if err == nil && long == nil {
			return strings.TrimSuffix(string(part[:len(part)-1]), "\r"), nil
		}
		long = append(long, part...)
		if err == nil {
			return strings.TrimSuffix(string(long[:len(long)-1]), "\r"), nil
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return "", unexpectedEnd(err, len(long) > 0)
		}
	}
}

// unexpectedEnd replaces io.EOF within a reply.
func unexpectedEnd(err error, within bool) error {
	if within && errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

func (r *replyReader) bulk(kind Kind, length string) (Reply, error) {
	n, err := strconv.Atoi(length)
	switch {
	case n == -1 && err == nil:
		return Reply{Kind: NullKind}, nil
	case n < 0 || err != nil:
		return Reply{}, ProtocolError("a reply has an invalid length")
	}
	if r.left -= n + len(lineEnd); r.left < 0 {
		return Reply{}, errReplyTooLarge
	}
	var text strings.Builder
	if _, err := io.CopyN(&text, r.in, int64(n)); err != nil {
		return Reply{}, unexpectedEnd(err, true)
	}
	if _, err := r.in.Discard(len(lineEnd)); err != nil {
		return Reply{}, unexpectedEnd(err, true)
	}
	switch kind {
	case '!':
		return Reply{Kind: ErrorKind, Text: text.String()}, nil
	case VerbatimKind: // the first four bytes name the format
		return Reply{Kind: kind, Text: text.String()[min(4, n):]}, nil
	}
	return Reply{Kind: kind, Text: text.String()}, nil
}

func (r *replyReader) list(kind Kind, length string, depth int) (Reply, error) {
	n, err := strconv.Atoi(length)
	switch {
	case n == -1 && err == nil:
		return Reply{Kind: NullKind}, nil
	case n < 0 || err != nil:
		return Reply{}, ProtocolError("a reply has an invalid number of elements")
	case n > r.left:
		return Reply{}, errReplyTooLarge
	}
	if kind == MapKind {
		n *= 2
	}
	list := make([]Reply, 0, min(n, 64))
	for range n {
		element, err := r.element(depth + 1)
		if err != nil {
			return Reply{}, unexpectedEnd(err, true)
		}
		list = append(list, element)
	}
	return Reply{Kind: kind, List: list}, nil
}
