package resp

import (
	"errors"
	"fmt"
)

// Limits of the protocol, as in Redis 7. Exceeding one closes the connection, and some clients then resend the command
// forever. So don't lower them: a command that is merely too large must get ErrTooLarge.
const (
	maxArguments     = 1<<31 - 1
	maxArgumentBytes = 512 << 20
	maxInlineBytes   = 64 << 10
)

// maxKeptBounds limits the memory that a Parser keeps after a command.
const maxKeptBounds = 4096

// Limits of the commands that a Parser returns.
type Limits struct {
	Args  int // arguments of one command
	Bytes int // of all its arguments together
	// Strict makes a command beyond the limits a ProtocolError instead of ErrTooLarge. It is for clients that have not
	// authenticated.
	Strict bool
}

var (
	// ErrIncomplete is returned if the command does not end within the given bytes.
	ErrIncomplete = errors.New("the command is incomplete")
	// ErrTooLarge is returned for a command that exceeded the limits. The parser has skipped it.
	ErrTooLarge = errors.New("the command is too large")
)

// ProtocolError describes bytes that are no command. The connection cannot be used any more.
type ProtocolError string

func (e ProtocolError) Error() string { return "Protocol error: " + string(e) }

// Parser finds commands in the bytes that a client has sent. The zero Parser needs only Limits.
//
// It keeps its position within an incomplete command, so each byte is parsed once, no matter in how many pieces it arrives.
type Parser struct {
	Limits Limits

	left   int   // arguments of the command that are not complete yet; 0 between two commands
	pos    int   // the position in the command up to which it has been parsed
	open   int   // bytes of the argument that begins at pos, or -1 before its length is known
	size   int   // bytes of all arguments
	skip   error // why the rest of the command is skipped; usually nil
	bounds []int // the beginning and the end of each complete argument
}

// Next parses the command at the beginning of b and appends its arguments to args. They are slices of b. It returns how
// many bytes the caller must remove from the beginning of b before the next call. An empty command has no arguments.
//
// After ErrIncomplete, the next call needs the same bytes, without those that were to be removed, and more.
func (p *Parser) Next(b []byte, args [][]byte) (_ [][]byte, used int, err error) {
	if p.left == 0 {
		if len(b) == 0 {
			return args, 0, ErrIncomplete
		}
		if b[0] != '*' {
			return p.inline(b, args)
		}
		count, next, err := parseLength(b, 1)
		switch {
		case errors.Is(err, ErrIncomplete):
			return args, 0, err
		case err != nil || count > maxArguments:
			return args, 0, ProtocolError("invalid multibulk length")
		case p.Limits.Strict && count > p.Limits.Args:
			return args, 0, ProtocolError("unauthenticated multibulk length")
		case count <= 0:
			return args, next, nil
		}
		p.left, p.pos, p.open, p.size, p.bounds = count, next, -1, 0, p.bounds[:0]
		if p.skip = nil; count > p.Limits.Args {
			p.skip = ErrTooLarge
		}
	}
	for p.left > 0 {
		if p.open < 0 {
			if err := p.beginArgument(b); err != nil {
				return args, p.skipped(), err
			}
		}
		if !p.endArgument(b) {
			return args, p.skipped(), ErrIncomplete
		}
	}
	used, p.pos = p.pos, 0
	if p.skip != nil {
		return args, used, p.skip
	}
	for i := 0; i < len(p.bounds); i += 2 {
		from, to := p.bounds[i], p.bounds[i+1]
		args = append(args, b[from:to:to])
	}
	if len(p.bounds) > maxKeptBounds {
		p.bounds = nil
	}
	return args, used, nil
}

// Incomplete describes the incomplete command in b: its name, how many arguments it will have, and their bytes as far as their lengths
// have arrived. The first two are zero until the name has arrived. All are zero while the command is skipped.
func (p *Parser) Incomplete(b []byte) (name []byte, args, bytes int) {
	switch {
	case p.left == 0 || p.skip != nil:
		return nil, 0, 0
	case len(p.bounds) == 0:
		return nil, 0, p.size
	}
	return b[p.bounds[0]:p.bounds[1]], len(p.bounds)/2 + p.left, p.size
}

// Expected returns the length of the incomplete command up to the end of the argument that is arriving.
func (p *Parser) Expected() int { return p.pos + p.open + len(lineEnd) }

// Skip discards the rest of the command that is still arriving. Next returns the given error once that command has ended.
func (p *Parser) Skip(why error) { p.skip, p.bounds = why, nil }

// beginArgument parses the length of the next argument.
func (p *Parser) beginArgument(b []byte) error {
	if p.pos >= len(b) {
		return ErrIncomplete
	}
	if b[p.pos] != '$' {
		return ProtocolError(fmt.Sprintf("expected '$', got '%c'", printable(b[p.pos])))
	}
	length, next, err := parseLength(b, p.pos+1)
	switch {
	case errors.Is(err, ErrIncomplete):
		return err
	case err != nil || length < 0 || length > maxArgumentBytes:
		return ProtocolError("invalid bulk length")
	}
	if p.size += length; p.size > p.Limits.Bytes {
		if p.Limits.Strict {
			return ProtocolError("unauthenticated bulk length")
		}
		p.skip = ErrTooLarge
	}
	p.open, p.pos = length, next
	return nil
}

// endArgument completes the argument that has begun. It reports false if b does not contain its end.
func (p *Parser) endArgument(b []byte) bool {
	end := p.pos + p.open
	if len(b) < end+2 {
		if p.skip != nil {
			some := min(len(b)-p.pos, p.open)
			p.pos, p.open = p.pos+some, p.open-some
		}
		return false
	}
	if p.skip == nil {
		p.bounds = append(p.bounds, p.pos, end)
	}
	p.pos, p.open = end+2, -1 // like Redis, it does not check the two bytes after an argument
	p.left--
	return true
}

// skipped returns how many bytes can be removed although the command is incomplete.
func (p *Parser) skipped() int {
	if p.skip == nil {
		return 0
	}
	used := p.pos
	p.pos = 0
	return used
}

// parseLength parses an integer that is followed by a line end. It returns the position after the line.
func parseLength(b []byte, pos int) (n, next int, err error) {
	i, negative := pos, false
	if i < len(b) && b[i] == '-' {
		negative = true
		i++
	}
	digits := i
	for i < len(b) && '0' <= b[i] && b[i] <= '9' && i-digits < 10 {
		n = 10*n + int(b[i]-'0')
		i++
	}
	switch {
	case i+1 < len(b):
		if i == digits || b[i] != '\r' || b[i+1] != '\n' || b[digits] == '0' && i-digits > 1 {
			return 0, 0, errLength
		}
	case i < len(b) && b[i] != '\r':
		return 0, 0, errLength
	default:
		return 0, 0, ErrIncomplete
	}
	if negative {
		n = -n
	}
	return n, i + 2, nil
}

var errLength = errors.New("not a length")

// printable replaces a byte that would not be visible in an error text.
func printable(b byte) byte {
	if b < ' ' || b > '~' {
		return '?'
	}
	return b
}
