package httpconn

import (
	"bytes"
	"strconv"
)

// MaxHeadBytes limits the head of a request, including its first line. A request with a larger head is rejected with 431.
// A login JWT of auth.MaxJWTBytes fits, together with the cookies of a site.
const MaxHeadBytes = 32 << 10

// MaxHeaders limits the number of a request's headers, because net/http needs about 100 bytes for each one, however short it is.
const MaxHeaders = 200

// Rejection is the reason why a request is rejected before net/http sees it.
type Rejection uint8

// The reasons for a rejection.
const (
	NotRejected Rejection = iota
	Malformed
	BareLineFeed
	FoldedHeader
	TwoLengths
	HTTP10Coding // a Transfer-Encoding in an HTTP/1.0 request
	HeadTooLarge
	PlainOnTLSPort
)

// headScan finds where each request head begins and ends on an HTTP/1 connection. net/http accepts some ambiguous
// heads, which a proxy may read differently (request smuggling), and handlers cannot recognise them. headScan rejects
// these heads.
//
//	head lines ──empty line──▶ body of n bytes ──▶ head lines …
//	     └──── Transfer-Encoding: stop scanning, because the connection closes after this request
//
// The zero headScan is ready for the first byte of a connection.
type headScan struct {
	partial        []byte // the current line, if it began in an earlier call of feed
	size           int    // bytes of the current head
	lines          int    // complete lines of the current head
	body           uint64 // remaining bytes of the current body
	lengths        int    // number of Content-Length headers in the current head
	length         uint64 // value of Content-Length in the current head
	transferCoding bool   // the current head has a Transfer-Encoding header
	http10         bool   // the current request is HTTP/1.0
	stopped        bool   // the rest of the connection is not scanned
}

// feed scans the next bytes of the connection. If it rejects them, it returns the reason, and how many of the bytes
// net/http may still read.
func (s *headScan) feed(p []byte) (keep int, why Rejection) {
	at := 0
	for at < len(p) && !s.stopped {
		if s.body > 0 {
			step := min(s.body, uint64(len(p)-at))
			s.body -= step
			at += int(step)
			continue
		}
		if len(s.partial) == 0 && s.lines > 0 && (p[at] == ' ' || p[at] == '\t') {
			return at, FoldedHeader
		}
		end := bytes.IndexByte(p[at:], '\n')
		step := end + 1
		if end < 0 {
			step = len(p) - at
		}
		if s.size += step; s.size > MaxHeadBytes {
			return at, HeadTooLarge
		}
		if end < 0 {
			s.partial = append(s.partial, p[at:]...)
			return len(p), NotRejected
		}
		line := p[at : at+end]
		if len(s.partial) > 0 {
			s.partial = append(s.partial, line...)
			line = s.partial
		}
		if len(line) == 0 || line[len(line)-1] != '\r' {
			return at + end, BareLineFeed
		}
		if why := s.line(line[:len(line)-1]); why != NotRejected {
			return max(at, at+end-1), why
		}
		s.partial = s.partial[:0]
		at += step
	}
	return len(p), NotRejected
}

// line scans one complete line of a head.
func (s *headScan) line(line []byte) Rejection {
	if len(line) == 0 {
		s.stopped = s.transferCoding
		s.body = s.length
		s.size, s.lines, s.lengths, s.length, s.transferCoding, s.http10 = 0, 0, 0, 0, false, false
		return NotRejected
	}
	s.lines++
	if s.lines > 1+MaxHeaders {
		return HeadTooLarge
	}
	if s.lines == 1 {
		s.http10 = bytes.HasSuffix(line, []byte(" HTTP/1.0"))
		return NotRejected
	}
	switch line[0] | 0x20 {
	case 'c':
		value, ok := headerValue(line, "content-length")
		if !ok {
			return NotRejected
		}
		length, err := strconv.ParseUint(string(value), 10, 63)
		if err != nil {
			return Malformed
		}
		s.lengths++
		s.length = length
	case 't':
		if _, ok := headerValue(line, "transfer-encoding"); !ok {
			return NotRejected
		}
		s.transferCoding = true
		if s.http10 { // net/http would ignore Transfer-Encoding and read the body as a request (RFC 9112, section 6.1)
			return HTTP10Coding
		}
	default:
		return NotRejected
	}
	if s.lengths > 1 || s.transferCoding && s.lengths > 0 {
		return TwoLengths
	}
	return NotRejected
}

// headerValue returns the value of a header line with this lower-case name, without surrounding white space.
func headerValue(line []byte, name string) ([]byte, bool) {
	if len(line) <= len(name) || line[len(name)] != ':' || !bytes.EqualFold(line[:len(name)], []byte(name)) {
		return nil, false
	}
	return bytes.Trim(line[len(name)+1:], " \t"), true
}
