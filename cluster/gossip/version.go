package gossip

import (
	"errors"
	"strings"
)

// memberlist's encryption doesn't authenticate its version byte. If a bit flips it from 1 to 0, the message still
// decrypts, and memberlist panics when it removes padding that isn't there. Every release of Holdfast sends version 1,
// so the transport drops other versions.
const (
	encryptionVersion = 1

	labelHeader     = "\xf4" + string(rune(len(label))) + label // begins each packet, and each stream's request
	encryptedHeader = "\x0a"                                    // begins a stream's message
	lengthBytes     = 4                                         // come between encryptedHeader and the version
)

var errOtherVersion = errors.New("the message has an unsupported encryption version, so it's probably damaged")

// hasOtherVersion reports whether a message begins with prefix, and has a wrong version at the given position. Other
// messages go to memberlist, which warns about their label.
func hasOtherVersion(message []byte, prefix string, at int) bool {
	return len(message) > at && message[at] != encryptionVersion && strings.HasPrefix(string(message[:at]), prefix)
}

// Read checks the version as it arrives. Waiting for it in forward would let an idle connection block all joins.
func (s *stream) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	at := len(s.prefix) + lengthBytes
	s.head = append(s.head, p[:min(n, at+1-len(s.head))]...)
	if hasOtherVersion(s.head, s.prefix, at) {
		return 0, errOtherVersion
	}
	return n, err
}

// forwardPackets passes packets to memberlist, and drops those with another version.
func (t *transport) forwardPackets() {
	for {
		select {
		case packet := <-t.NetTransport.PacketCh():
			if hasOtherVersion(packet.Buf, labelHeader, len(labelHeader)) {
				continue
			}
			select {
			case t.packets <- packet:
			case <-t.ctx.Done():
			}
		case <-t.ctx.Done():
			return
		}
	}
}
