package api

import (
	"encoding/binary"
	"net/http"
)

// handleOnce runs the handler of a route whose response is remembered. If a request with the same Idempotency-Key has
// completed the write, it sends that request's response instead.
func (s *Server) handleOnce(c *call, who *caller) error {
	body, err := c.readAll()
	if err != nil {
		return err
	}
	c.unread(body)
	idem, err := c.idempotency(who, body)
	if err != nil {
		return err
	}
	if idem == nil {
		return c.route.handle(s, c)
	}
	first, err := s.sessions.Recall(c.ctx, idem)
	if err != nil {
		return err
	}
	if first != nil {
		return c.replay(first)
	}

	// The response is held back until it's stored, because its receiver may repeat the request at once.
	held := &heldResponse{ResponseWriter: c.w}
	c.w, c.idem = held, idem
	err = c.route.handle(s, c)
	c.w = held.ResponseWriter
	if err != nil {
		return err
	}
	if !c.unfinished {
		ctx, cancel := c.contextForRecord()
		defer cancel()
		if err := s.sessions.Remember(ctx, idem, held.response); err != nil {
			s.log.Warn("a response could not be stored, so a retry would repeat the change", "request_id", c.requestID, "error", err)
		}
	}
	c.w.WriteHeader(c.status)
	_, _ = c.w.Write(held.response[statusLen:]) // as in send
	return nil
}

// replay sends a response that was held before.
func (c *call) replay(response []byte) error {
	status := int(binary.BigEndian.Uint16(response))
	if status == http.StatusNoContent {
		return c.noContent()
	}
	return c.answer(status, response[statusLen:])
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
