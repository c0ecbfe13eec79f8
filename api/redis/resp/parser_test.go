package resp

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// parseAll feeds a stream to a parser, a piece at a time, and returns what each command gave. The last entry is the error
// that ended the stream, if any.
func parseAll(t testing.TB, limits Limits, stream string, piece int) (commands []string) {
	t.Helper()
	p := Parser{Limits: limits}
	var buffer []byte
	for len(stream) > 0 {
		n := min(piece, len(stream))
		buffer, stream = append(buffer, stream[:n]...), stream[n:]
		for {
			args, used, err := p.Next(buffer, nil)
			if used < 0 || used > len(buffer) {
				t.Fatalf("%d of %d bytes are used", used, len(buffer))
			}
			if size := 0; err == nil && len(args) > 0 {
				for _, arg := range args {
					size += len(arg)
				}
				if len(args) > limits.Args || size > limits.Bytes {
					t.Fatalf("%d arguments with %d bytes exceed %+v", len(args), size, limits)
				}
			}
			command := fmt.Sprintf("%q", args)
			buffer = buffer[used:]
			if errors.Is(err, ErrIncomplete) {
				break
			}
			if err != nil {
				command = err.Error()
			}
			commands = append(commands, command)
			if _, fatal := errors.AsType[ProtocolError](err); fatal {
				return commands
			}
		}
		if most := 2*limits.Bytes + 32*limits.Args + 64; len(buffer) > most {
			t.Fatalf("the parser needs %d bytes at once, more than %d", len(buffer), most)
		}
	}
	return commands
}

func TestParser_HandlesAnyChunkSize(t *testing.T) {
	normal, strict := Limits{Args: 4, Bytes: 32}, Limits{Args: 2, Bytes: 10, Strict: true}
	for _, test := range []struct {
		name, stream string
		limits       Limits
		want         []string
	}{
		{"a pipeline", "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n*1\r\n$4\r\nPING\r\n", normal, []string{`["GET" "k"]`, `["PING"]`}},
		{"any bytes", "*2\r\n$0\r\n\r\n$4\r\n\r\n\x00$\r\n", normal, []string{`["" "\r\n\x00$"]`}},
		{"empty commands", "*0\r\n*-1\r\n\r\n  \n", normal, []string{"[]", "[]", "[]", "[]"}},
		{"words", "set  \"a\\x41\\n\\q\" 'it\\'s'\r\nPING\n", normal, []string{`["set" "aA\nq" "it's"]`, `["PING"]`}},
		{"an open quote", "set \"a\r\n", normal, []string{"Protocol error: unbalanced quotes in request"}},
		{"a quote within a word", "set \"a\"b\r\n", normal, []string{"Protocol error: unbalanced quotes in request"}},
		{"a long line", strings.Repeat("x", 40), normal, []string{"Protocol error: too big inline request"}},
		{"too many words", "a b c d e\r\nPING\r\n", normal, []string{ErrTooLarge.Error(), `["PING"]`}},
		{"no argument", "*1\r\n:1\r\n", normal, []string{"Protocol error: expected '$', got ':'"}},
		{"no number", "*x\r\n", normal, []string{"Protocol error: invalid multibulk length"}},
		{"a number without an end", "*1" + strings.Repeat("0", 50), normal, []string{"Protocol error: invalid multibulk length"}},
		{"far too many arguments", "*2147483648\r\n", normal, []string{"Protocol error: invalid multibulk length"}},
		{"a negative length", "*1\r\n$-1\r\n", normal, []string{"Protocol error: invalid bulk length"}},
		{"a length beyond the protocol", "*1\r\n$536870913\r\n", normal, []string{"Protocol error: invalid bulk length"}},
		{
			"a large command between others", "*1\r\n$1\r\na\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$40\r\n" + strings.Repeat("v", 40) + "\r\n*1\r\n$1\r\nb\r\n",
			normal,
			[]string{`["a"]`, ErrTooLarge.Error(), `["b"]`},
		},
		{"many arguments", "*5\r\n" + strings.Repeat("$1\r\nx\r\n", 5) + "*1\r\n$1\r\nb\r\n", normal, []string{ErrTooLarge.Error(), `["b"]`}},
		{"two million arguments are skipped", "*2000000\r\n$3\r\nDEL\r\n", normal, nil},
		{"many arguments before AUTH", "*3\r\n", strict, []string{"Protocol error: unauthenticated multibulk length"}},
		{"many words before AUTH", "a b c\r\n", strict, []string{"Protocol error: unauthenticated multibulk length"}},
		{"a long argument before AUTH", "*2\r\n$3\r\nGET\r\n$8\r\n", strict, []string{"Protocol error: unauthenticated bulk length"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, piece := range []int{1, 2, 3, 7, len(test.stream)} {
				if got := parseAll(t, test.limits, test.stream, piece); fmt.Sprint(got) != fmt.Sprint(test.want) {
					t.Errorf("in pieces of %d bytes:\n got %s\nwant %s", piece, got, test.want)
				}
			}
		})
	}
}

func FuzzParser(f *testing.F) {
	f.Add("*2\r\n$3\r\nGET\r\n$1\r\nk\r\nPING \"\\x00\" 'a'\r\n*-1\r\n", 3)
	f.Add("*5\r\n$1\r\nx\r\n$1\r\nx\r\n$1\r\nx\r\n$1\r\nx\r\n$1\r\nx\r\n*1\r\n$30\r\n", 1)
	f.Fuzz(func(t *testing.T, stream string, piece int) {
		for _, limits := range []Limits{{Args: 4, Bytes: 20}, {Args: 2, Bytes: 10, Strict: true}} {
			whole, parts := parseAll(t, limits, stream, max(1, len(stream))), parseAll(t, limits, stream, max(1, piece&15))
			if fmt.Sprint(whole) != fmt.Sprint(parts) {
				t.Fatalf("%q:\nat once  %s\nin parts %s", stream, whole, parts)
			}
		}
	})
}
