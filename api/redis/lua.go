package redis

import (
	"slices"
	"strings"
)

// luaTokens returns the tokens of a Lua script, separated by single spaces. Comments are left out, and strings stand in
// double quotes. So two scripts that differ only in their layout give the same text.
func luaTokens(script string) string {
	var out strings.Builder
	for {
		script = strings.TrimLeft(script, " \t\r\n\v\f;")
		if strings.HasPrefix(script, "--") {
			script = script[luaComment(script):]
			continue
		}
		if script == "" {
			return out.String()
		}
		if out.Len() > 0 {
			out.WriteByte(' ')
		}
		n := luaToken(script)
		if quote := script[0]; n > 1 && (quote == '\'' || quote == '"') {
			out.WriteString(`"` + script[1:n-1] + `"`)
		} else {
			out.WriteString(script[:n])
		}
		script = script[n:]
	}
}

// luaComment returns the length of the comment at the beginning of a text.
func luaComment(text string) int {
	if strings.HasPrefix(text, "--[[") {
		if end := strings.Index(text, "]]"); end >= 0 {
			return end + 2
		}
		return len(text)
	}
	if end := strings.IndexByte(text, '\n'); end >= 0 {
		return end
	}
	return len(text)
}

// luaToken returns the length of the token at the beginning of a text: a string, a name, a number or an operator.
func luaToken(text string) int {
	n := 1
	switch c := text[0]; {
	case c == '\'' || c == '"':
		for n < len(text) && text[n] != c {
			if text[n] == '\\' {
				n++
			}
			n++
		}
		return min(n+1, len(text))
	case inLuaName(c):
		for n < len(text) && inLuaName(text[n]) {
			n++
		}
	case len(text) > 1 && slices.Contains([]string{"==", "~=", "<=", ">=", ".."}, text[:2]):
		n = 2
	}
	return n
}

func inLuaName(c byte) bool {
	return c == '_' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
}
