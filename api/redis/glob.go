package redis

// matcher matches glob patterns, and gives up after maxMatchWork in total.
type matcher struct{ work int }

// exhausted reports whether the matcher has given up. Its results are then incomplete.
func (m *matcher) exhausted() bool { return m.work > maxMatchWork }

// matches is for patterns or texts that are too short to exhaust a matcher.
func matches(pattern, text string) bool { return new(matcher).matches(pattern, text) }

// matches reports whether a text matches a glob pattern of Redis: * stands for any bytes, ? for one byte, [a-z] for one of
// several, [^a-z] for one of the others. A backslash removes the meaning of the next byte.
//
// Its time is limited by the product of both lengths, because only the last * is tried again.
func (m *matcher) matches(pattern, text string) bool {
	p, t := 0, 0
	star, from := -1, 0 // the position after the last *, and where its text ends at present
	for !m.exhausted() {
		m.work++
		switch {
		case star == len(pattern):
			return true
		case p < len(pattern) && pattern[p] == '*':
			p++
			star, from = p, t
			continue
		case t == len(text):
			return p == len(pattern)
		case p < len(pattern):
			next, ok := matchByte(pattern, p, text[t])
			if m.work += next - p - 1; ok {
				p, t = next, t+1
				continue
			}
		}
		if star < 0 {
			return false
		}
		from++
		p, t = star, from
	}
	return false
}

// matchByte compares one byte with the element of the pattern at a position. It returns the position after the element.
func matchByte(pattern string, p int, c byte) (next int, ok bool) {
	switch pattern[p] {
	case '?':
		return p + 1, true
	case '[':
		return matchSet(pattern, p+1, c)
	case '\\':
		if p+1 < len(pattern) {
			p++
		}
	}
	return p + 1, pattern[p] == c
}

// matchSet compares one byte with a set such as [a-z]. The position is that after the opening bracket. A set that is not
// closed ends with the pattern.
func matchSet(pattern string, p int, c byte) (next int, ok bool) {
	negated := p < len(pattern) && pattern[p] == '^'
	if negated {
		p++
	}
	found := false
	for ; p < len(pattern) && pattern[p] != ']'; p++ {
		if pattern[p] == '\\' && p+1 < len(pattern) {
			p++
			found = found || pattern[p] == c
			continue
		}
		low, high := pattern[p], pattern[p]
		if p+2 < len(pattern) && pattern[p+1] == '-' {
			p += 2
			high = pattern[p]
		}
		found = found || min(low, high) <= c && c <= max(low, high)
	}
	return min(p+1, len(pattern)), found != negated
}
