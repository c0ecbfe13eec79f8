package wire

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// maxBody is the maximum size of a request or a response, in bytes.
const maxBody = 8 << 20

// Kinds of frames.
const (
	kindRequest  byte = 1
	kindResponse byte = 2
	kindFailure  byte = 3
	kindCancel   byte = 4
)

// A frame consists of a length field, the rest of the header, and the body. The length
// field contains the length of everything after it.
const (
	lengthSize = 4
	headerRest = 16
	headerSize = lengthSize + headerRest
)

// frame is one message between two nodes, such as a request or a response.
type frame struct {
	kind byte
	// method is the method of a request or the code of a failure, and otherwise 0.
	method byte
	id     uint64
	// deadline is the time until the deadline of a request, in ms; 0 means none.
	deadline uint32
	body     []byte
}

func (f frame) appendHeader(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(headerRest+len(f.body)))
	b = append(b, f.kind, f.method, 0, 0)
	b = binary.BigEndian.AppendUint64(b, f.id)
	return binary.BigEndian.AppendUint32(b, f.deadline)
}

// readFrame reads a frame. It returns io.EOF if the stream ends between two frames.
func readFrame(r io.Reader) (frame, error) {
	var h [headerSize]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return frame{}, err
	}
	size := binary.BigEndian.Uint32(h[:])
	switch {
	case size < headerRest:
		return frame{}, fmt.Errorf("%w: frame of %d bytes", errProtocol, size)
	case size-headerRest > maxBody:
		return frame{}, fmt.Errorf("%w: frame with a body of %d bytes, at most %d are taken",
			errProtocol, size-headerRest, maxBody)
	case h[6] != 0 || h[7] != 0:
		return frame{}, fmt.Errorf("%w: reserved bits are set", errProtocol)
	}
	f := frame{
		kind:     h[4],
		method:   h[5],
		id:       binary.BigEndian.Uint64(h[8:]),
		deadline: binary.BigEndian.Uint32(h[16:]),
	}
	if f.kind < kindRequest || f.kind > kindCancel {
		return frame{}, fmt.Errorf("%w: frame of kind %d", errProtocol, f.kind)
	}
	var err error
	f.body, err = readBody(r, int(size-headerRest))
	return f, err
}

// firstPiece is the maximum size of the buffer that is allocated for a body before any data
// of the body has arrived.
const firstPiece = 64 << 10

// readBody reads a body. The buffer grows only as data arrives. Otherwise, a frame with a
// false length could use much memory.
func readBody(r io.Reader, size int) ([]byte, error) {
	if size == 0 {
		return nil, nil
	}
	body := make([]byte, 0, min(size, firstPiece))
	for {
		have := len(body)
		body = body[:min(size, cap(body))]
		if _, err := io.ReadFull(r, body[have:]); err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
		if len(body) == size {
			return body, nil
		}
		body = slices.Grow(body, min(size, 2*len(body))-len(body))
	}
}

// greeting is what a server sends after the TLS handshake. It proves to the client that the
// server has accepted the client's certificate.
const greeting = "HFPR\x00\x01\x00\x00\x00\x80\x00\x00"

func readGreeting(r io.Reader) error {
	var b [len(greeting)]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return fmt.Errorf("no greeting: %w", err)
	}
	if string(b[:]) != greeting {
		return fmt.Errorf("%w: greeting %q", errProtocol, b)
	}
	return nil
}
