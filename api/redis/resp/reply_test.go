package resp

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// connection reads what a server would send, and keeps what the client sends.
type connection struct {
	io.Reader
	sent bytes.Buffer
}

func (c *connection) Write(p []byte) (int, error) { return c.sent.Write(p) }

func TestClient_ReadsWriterOutput(t *testing.T) {
	write := func(w *Writer) {
		w.Simple("OK")
		w.Error("ERR unknown command 'a\r\n'")
		w.Int(-5)
		w.Bulk([]byte("a\r\nb"))
		w.String("")
		w.Text("role:master")
		w.Null()
		w.NullArray()
		w.Map(1)
		w.String("k")
		w.Array(2)
		w.Int(1)
		w.Set(0)
		w.Push(1)
		w.String("m")
	}
	want := func(mapKind, setKind, pushKind, textKind Kind) []Reply {
		return []Reply{
			{Kind: SimpleKind, Text: "OK"},
			{Kind: ErrorKind, Text: "ERR unknown command 'a  '"},
			{Kind: IntKind, Text: "-5"},
			{Kind: BulkKind, Text: "a\r\nb"},
			{Kind: BulkKind},
			{Kind: textKind, Text: "role:master"},
			{Kind: NullKind},
			{Kind: NullKind},
			{Kind: mapKind, List: []Reply{{Kind: BulkKind, Text: "k"}, {Kind: ArrayKind, List: []Reply{{Kind: IntKind, Text: "1"}, {Kind: setKind, List: []Reply{}}}}}},
			{Kind: pushKind, List: []Reply{{Kind: BulkKind, Text: "m"}}},
		}
	}
	for name, test := range map[string]struct {
		w    Writer
		want []Reply
	}{
		"RESP2": {Writer{}, want(ArrayKind, ArrayKind, ArrayKind, BulkKind)},
		"RESP3": {Writer{RESP3: true}, want(MapKind, SetKind, PushKind, VerbatimKind)},
	} {
		t.Run(name, func(t *testing.T) {
			write(&test.w)
			c := NewClient(&connection{Reader: oneByte{bytes.NewReader(test.w.Bytes)}}, 1<<10)
			var got []Reply
			for {
				reply, err := c.Receive()
				if errors.Is(err, io.EOF) {
					break
				}
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, reply)
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// oneByte returns one byte at a time.
type oneByte struct{ io.Reader }

func (r oneByte) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(1, len(p))]) }

func TestClient_SendsParsableCommands(t *testing.T) {
	conn := &connection{Reader: strings.NewReader("+OK\r\n-ERR no such key\r\n")}
	c := NewClient(conn, 1<<10)
	if _, err := c.Do("SET", "k", "a\r\nb"); err != nil {
		t.Error(err)
	}
	if _, err := c.Do("RENAME", "", "b"); !errors.Is(err, Error("ERR no such key")) {
		t.Error(err)
	}
	got := parseAll(t, Limits{Args: 10, Bytes: 100}, conn.sent.String(), 5)
	if diff := cmp.Diff([]string{`["SET" "k" "a\r\nb"]`, `["RENAME" "" "b"]`}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestClient_RejectsMalformedReplies(t *testing.T) {
	for name, stream := range map[string]string{
		"an unknown type":       "x1\r\n",
		"an empty line":         "\r\n",
		"no length":             "$\r\n",
		"a negative length":     "$-2\r\n",
		"a large string":        "$2000\r\n",
		"many elements":         "*2000\r\n",
		"a large sum":           "*2\r\n$600\r\n" + strings.Repeat("x", 600) + "\r\n$600\r\n",
		"a long line":           "+" + strings.Repeat("x", 2000) + "\r\n",
		"deep nesting":          strings.Repeat("*1\r\n", 20),
		"the end in a string":   "$5\r\nabc",
		"the end in a line":     "+OK",
		"the end after a size":  "$2\r\nab",
		"the end in an element": "*2\r\n:1\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			reply, err := NewClient(&connection{Reader: strings.NewReader(stream)}, 1000).Receive()
			if err == nil || errors.Is(err, io.EOF) {
				t.Errorf("%+v, %v", reply, err)
			}
		})
	}
}

func FuzzReplies(f *testing.F) {
	f.Add("%1\r\n$1\r\nk\r\n*2\r\n:1\r\n~0\r\n=7\r\ntxt:abc\r\n!3\r\nERR\r\n")
	f.Fuzz(func(t *testing.T, stream string) {
		c := NewClient(&connection{Reader: strings.NewReader(stream)}, 1000)
		for {
			reply, err := c.Receive()
			if err != nil {
				return
			}
			if size := sizeOf(reply); size > 1000 {
				t.Fatalf("a reply has %d bytes", size)
			}
		}
	})
}

func sizeOf(r Reply) int {
	size := len(r.Text) + 1
	for _, element := range r.List {
		size += sizeOf(element)
	}
	return size
}
