package resp

import (
	"bytes"
	"strconv"
	"strings"
)

// inline parses a command that a person or a health check has sent as a line of text.
func (p *Parser) inline(b []byte, args [][]byte) (_ [][]byte, used int, err error) {
	limit := min(maxInlineBytes, p.Limits.Bytes)
	end := bytes.IndexByte(b[:min(len(b), limit+1)], '\n')
	if end < 0 {
		if len(b) > limit {
			return args, 0, ProtocolError("too big inline request")
		}
		return args, 0, ErrIncomplete
	}
	words, ok := splitWords(bytes.TrimSuffix(b[:end], []byte("\r")))
	switch {
	case !ok:
		return args, 0, ProtocolError("unbalanced quotes in request")
	case len(words) > p.Limits.Args && p.Limits.Strict:
		return args, 0, ProtocolError("unauthenticated multibulk length")
	case len(words) > p.Limits.Args:
		return args, end + 1, ErrTooLarge
	}
	return append(args, words...), end + 1, nil
}

const spaces = " \n\r\t\v\f\x00"

// splitWords splits a line into words. A word, or a part of it, may stand in quotes. It reports false if a quote does not
// end, or if something other than a space follows it.
func splitWords(line []byte) (words [][]byte, ok bool) {
	for {
		line = bytes.TrimLeft(line, spaces)
		if len(line) == 0 {
			return words, true
		}
		word := []byte{}
		for len(line) > 0 && strings.IndexByte(spaces, line[0]) < 0 {
			if line[0] != '"' && line[0] != '\'' {
				word, line = append(word, line[0]), line[1:]
				continue
			}
			if word, line, ok = unquote(word, line[1:], line[0]); !ok {
				return nil, false
			}
		}
		words = append(words, word)
	}
}

// unquote appends a quoted text to word. It returns what follows the closing quote, which must be a space or nothing.
func unquote(word, line []byte, quote byte) (_, rest []byte, ok bool) {
	for len(line) > 0 {
		c, length := line[0], 1
		switch {
		case c == quote:
			rest = line[1:]
			return word, rest, len(rest) == 0 || strings.IndexByte(spaces, rest[0]) >= 0
		case c == '\\' && quote == '"' && len(line) > 1:
			c, length = unescape(line)
		case c == '\\' && len(line) > 1 && line[1] == quote:
			c, length = quote, 2
		}
		word, line = append(word, c), line[length:]
	}
	return nil, nil, false
}

var escapes = map[byte]byte{'n': '\n', 'r': '\r', 't': '\t', 'b': '\b', 'a': '\a'}

// unescape returns the byte that an escape sequence stands for, and the length of the sequence.
func unescape(line []byte) (c byte, length int) {
	if line[1] == 'x' && len(line) > 3 {
		if n, err := strconv.ParseUint(string(line[2:4]), 16, 8); err == nil {
			return byte(n), 4
		}
	}
	if c, known := escapes[line[1]]; known {
		return c, 2
	}
	return line[1], 2
}
