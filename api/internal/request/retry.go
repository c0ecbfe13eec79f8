package request

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"net/http"
	"strings"

	"github.com/holdfastdb/holdfast/session"
)

// handleOnce runs the handler of a route whose response is remembered. If a request with the same Idempotency-Key has
// completed the write, it sends that request's response instead.
func (c *Call) handleOnce() error {
	body, err := c.ReadAll()
	if err != nil {
		return err
	}
	c.Unread(body)
	idem, err := c.Idempotency(body)
	if err != nil {
		return err
	}
	if idem == nil {
		return c.Route.Handle(c)
	}
	first, err := c.node.services.Sessions.Recall(c.Ctx, idem)
	if err != nil {
		return err
	}
	if first != nil {
		return c.replay(first)
	}

	// The response is held back until it's stored, because its receiver may repeat the request at once.
	held := &heldResponse{ResponseWriter: c.w}
	c.w, c.RetryID = held, idem
	err = c.Route.Handle(c)
	c.w = held.ResponseWriter
	if err != nil {
		return err
	}
	if !c.Unfinished {
		ctx, cancel := c.ContextForRecord()
		defer cancel()
		if err := c.node.services.Sessions.Remember(ctx, idem, held.response); err != nil {
			c.Log().Warn("a response could not be stored, so a retry would repeat the change", "request_id", c.ID, "error", err)
		}
	}
	c.w.WriteHeader(c.Status)
	_, _ = c.w.Write(held.response[statusLen:]) // as in send
	return nil
}

// replay sends a response that was held before.
func (c *Call) replay(response []byte) error {
	status := int(binary.BigEndian.Uint16(response))
	if status == http.StatusNoContent {
		return c.NoContent()
	}
	return c.Respond(status, response[statusLen:])
}

const statusLen = 2

// heldResponse keeps a response instead of sending it.
type heldResponse struct {
	http.ResponseWriter
	response []byte // the status in statusLen bytes, then the body
}

func (h *heldResponse) WriteHeader(status int) {
	h.response = binary.BigEndian.AppendUint16(nil, uint16(status))
}

func (h *heldResponse) Write(body []byte) (int, error) {
	h.response = append(h.response, body...)
	return len(body), nil
}

// maxIdempotencyKeyBytes limits the header Idempotency-Key.
const maxIdempotencyKeyBytes = 255

// Idempotency returns the hashes by which a repetition of this write is recognised, or nil if the request has no
// Idempotency-Key. The field Scope is a hash of the Idempotency-Key, the caller, the session, the method, the path and
// the query. Package service rejects a write if an earlier one had the same scope and another body.
func (c *Call) Idempotency(body []byte) (*session.Idempotency, error) {
	key, there, err := c.HeaderValue(HeaderIdempotency)
	if err != nil || !there {
		return nil, err
	}
	if len(key) > maxIdempotencyKeyBytes || !PrintableASCII(key) {
		return nil, session.ErrInvalidRequest.With("the header Idempotency-Key must be 1 to %d printable ASCII characters", maxIdempotencyKeyBytes)
	}
	scope := sha256.New()
	HashParts(scope, key)
	switch c.Caller.Credential {
	case CredentialKey:
		digest := c.Caller.Key.Hash()
		HashParts(scope, "key", string(digest[:]))
	case CredentialLogin:
		HashParts(scope, "login", c.Caller.Login.UserID)
	default:
		HashParts(scope, "session", "")
	}
	if c.Caller.ValidToken && !c.Route.EndsSession {
		// Leave out the session that a create replaces. When the client repeats the create, this session has ended, and
		// the client may no longer send its token. The repetition must still have the same scope.
		proof := c.Caller.Token.Proof()
		HashParts(scope, string(proof.ID[:]), string(proof.Hash[:]))
	} else {
		HashParts(scope, "", "")
	}
	// Use the escaped path, because `a%2F` and `a/` are different paths.
	HashParts(scope, c.Request.Method, strings.TrimSuffix(c.Request.URL.EscapedPath(), "/"), c.Request.URL.RawQuery)
	id := &session.Idempotency{Body: sha256.Sum256(body)}
	scope.Sum(id.Scope[:0])
	HashParts(scope, "secret", key) // the key again, so that the result can't be computed from Scope
	scope.Sum(id.Secret[:0])
	return id, nil
}

// HashParts hashes texts with their lengths, so that different lists have different hashes.
func HashParts(h hash.Hash, texts ...string) {
	for _, text := range texts {
		var length [8]byte
		binary.BigEndian.PutUint64(length[:], uint64(len(text)))
		h.Write(length[:])
		h.Write([]byte(text))
	}
}
