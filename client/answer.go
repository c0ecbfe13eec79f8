package holdfast

import (
	"bytes"
	"net/http"
	"strings"
)

// answer is a node's answer with its complete body.
type answer struct {
	status int
	header answerHeader
	body   []byte
}

// answerHeader has the headers that the client reads. The tags are their names in the result of a batch.
type answerHeader struct {
	ContentType string `json:"content-type"`
	ETag        string `json:"etag"`
	Index       string `json:"holdfast-index"`
	Moved       string `json:"holdfast-moved"`
	RequestID   string `json:"holdfast-request-id"`
	RetryAfter  string `json:"retry-after"`
	SessionID   string `json:"holdfast-session-id"`
	TTL         string `json:"holdfast-ttl"`
}

func (a *answer) index() string { return a.header.Index }

// etag returns the strong ETag that the node has sent. Some proxies put W/ in front, and IfMatch would then never match.
func (a *answer) etag() string { return strings.TrimPrefix(a.header.ETag, "W/") }

// maxReserved limits the memory that readAnswer reserves before a body has arrived.
const maxReserved = 4 << 20

func readAnswer(response *http.Response) (*answer, error) {
	body := bytes.NewBuffer(make([]byte, 0, min(max(response.ContentLength, 0), maxReserved)+bytes.MinRead))
	_, err := body.ReadFrom(response.Body)
	get := response.Header.Get // names in their canonical form save a copy
	header := answerHeader{
		ContentType: get("Content-Type"), ETag: get("Etag"), Index: get("Holdfast-Index"), Moved: get("Holdfast-Moved"),
		RequestID: get("Holdfast-Request-Id"), RetryAfter: get("Retry-After"), SessionID: get("Holdfast-Session-Id"), TTL: get("Holdfast-Ttl"),
	}
	return &answer{response.StatusCode, header, body.Bytes()}, err
}
