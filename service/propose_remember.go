package service

import (
	"context"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// The machine recognizes the retry of a write that takes one command. A write that takes several has no such command, so
// it ends with one that stores its result. Until then, a retry runs the write again, which continues it.

// recall returns the stored outcome of an Idempotency-Key, or nil if no write with that key was completed.
func (s *Sessions) recall(ctx context.Context, idem *session.Idempotency, at session.Consistency) (*format.IdempotencyRecord, error) {
	now, err := s.waitReadable(ctx, at)
	if err != nil {
		return nil, err
	}
	raw, there, _, err := s.machine.Get(format.IdempotencyKey(idem.Scope))
	if err != nil || !there {
		return nil, err
	}
	first, err := format.DecodeIdempotency(raw)
	switch {
	case err != nil || now >= first.Until():
		return nil, err
	case first.Body != idem.Body:
		return nil, session.ErrIdempotencyConflict
	}
	return &first, nil
}

// remember stores the outcome of a completed write.
func (s *Sessions) remember(ctx context.Context, idem *session.Idempotency, body *format.RememberBody) error {
	// The write may have ended its caller's session or key, and this command changes nothing that they guard.
	_, err := s.propose(session.WithCredential(ctx, nil), format.Envelope{Type: format.CmdRemember, Idem: idem}, body)
	return err
}

// once runs a write that changes several sessions, unless a request with the same Idempotency-Key has completed it.
func (s *Sessions) once(ctx context.Context, idem *session.Idempotency, write func() (session.Outcome, error)) (session.Outcome, error) {
	if idem == nil {
		return write()
	}
	first, err := s.recall(ctx, idem, session.Consistency{Strong: true})
	if err != nil {
		return session.Outcome{}, err
	}
	if first != nil {
		return s.outcome(format.Reply{StoredReply: first.StoredReply}, nil)
	}
	done, err := write()
	if err == nil && s.remember(ctx, idem, &format.RememberBody{Count: uint64(done.Count)}) != nil {
		s.cfg.Logger.Debug("the outcome of a write could not be stored, so a retry would run it again")
	}
	return done, err
}

// Recall returns the response that Remember has stored for an Idempotency-Key, or nil if there is none.
func (s *Sessions) Recall(ctx context.Context, idem *session.Idempotency) (response []byte, err error) {
	first, err := s.recall(ctx, idem, session.Consistency{Strong: true})
	if err != nil || first == nil {
		return nil, err
	}
	return s.openForRetry(first.Sealed, idem)
}

// Remember stores the response to a completed write, encrypted so that only a retry can read it.
func (s *Sessions) Remember(ctx context.Context, idem *session.Idempotency, response []byte) error {
	sealed, err := s.sealForRetry(response, idem)
	if err != nil || sealed == nil {
		return err
	}
	return s.remember(ctx, idem, &format.RememberBody{Sealed: sealed})
}

const retryPurpose = "holdfast retry v1"

// sealForRetry encrypts what a retry of the request must get again. It returns nil if there can be no retry.
func (s *Sessions) sealForRetry(plain []byte, idem *session.Idempotency) ([]byte, error) {
	if idem == nil {
		return nil, nil
	}
	keys := s.sealKeys()
	if len(keys) == 0 {
		return nil, nil
	}
	sealer, err := session.NewSealer(keys[0], idem.Secret[:], retryPurpose)
	if err != nil {
		return nil, err
	}
	return sealer.Seal(s.cfg.Rand, plain, nil)
}

// openForRetry decrypts the result of sealForRetry.
func (s *Sessions) openForRetry(sealed []byte, idem *session.Idempotency) ([]byte, error) {
	for _, key := range s.sealKeys() {
		sealer, err := session.NewSealer(key, idem.Secret[:], retryPurpose)
		if err != nil {
			return nil, err
		}
		if plain, ok := sealer.Open(sealed, nil); ok {
			return plain, nil
		}
	}
	return nil, session.ErrIdempotencyConflict.With("the first request with this Idempotency-Key succeeded, but its response is encrypted with a cluster key that this node doesn't have")
}
