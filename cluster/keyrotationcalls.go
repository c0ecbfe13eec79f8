package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/cluster/wire"
)

// rotate implements Node.RotateKey.
func (kr *keyRotation) rotate(ctx context.Context, step string, given *pki.Key) (KeyStep, error) {
	return onLeader(ctx, kr.core,
		func(ctx context.Context) (KeyStep, error) { return kr.runKeyStep(ctx, step, given) },
		func(ctx context.Context, leader string) (KeyStep, error) {
			return kr.leadKeyStep(ctx, leader, step, given)
		})
}

// leadKeyStep asks the leader to make a step on every member.
func (kr *keyRotation) leadKeyStep(ctx context.Context, leader, step string, given *pki.Key) (KeyStep, error) {
	body := append([]byte{stepLead, byte(len(step))}, step...)
	if given != nil {
		body = append(body, given[:]...)
	}
	raw, err := kr.call(ctx, leader, methodKeys, body)
	if errors.Is(err, errNotExecuted) || errors.Is(err, wire.ErrUnknown) {
		return KeyStep{}, errNotExecuted // the step may have been executed, but the caller can repeat it without harm
	}
	if err != nil {
		return KeyStep{}, err
	}
	var a keyStepResponse
	if err := json.Unmarshal(raw, &a); err != nil {
		return KeyStep{}, fmt.Errorf("%w: %w", errMalformed, err)
	}
	if a.Refused != "" {
		return KeyStep{}, &remoteRejection{kind: ErrImpossible, text: a.Refused}
	}
	return a.Made, nil
}

// keyStepResponse is the leader's response to a step that another node forwarded.
type keyStepResponse struct {
	Made KeyStep `json:"made"`
	// Refused is the reason for which the leader rejected the step, or empty.
	Refused string `json:"refused,omitempty"`
}

// callKeyStep makes one step on one member, which may be this node.
func (kr *keyRotation) callKeyStep(ctx context.Context, id string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, kr.cfg.scaled(keyStepTimeout))
	defer cancel()
	if id == kr.cfg.NodeID {
		return kr.serveKeys(ctx, id, body)
	}
	for {
		response, err := kr.call(ctx, id, methodKeys, body)
		// A step closes connections that were made with the old key, perhaps before the
		// response arrives. So repeat the step if its outcome is unknown. Making a step twice
		// does no harm.
		if !errors.Is(err, wire.ErrUnknown) || pause(ctx, kr.ctx, retryPause) != nil {
			return response, err
		}
	}
}

// serveKeys handles a step that another node sent. The first byte is the kind of step. The
// rest is the key, its name, or the step that this leader must run on all members.
func (kr *keyRotation) serveKeys(ctx context.Context, from string, body []byte) ([]byte, error) {
	if len(body) == 0 {
		return nil, errMalformed
	}
	step, rest := body[0], body[1:]
	switch step {
	case stepInstall:
		if len(rest) != pki.KeyBytes {
			return nil, errMalformed
		}
		return nil, kr.installKey(pki.Key(rest))
	case stepUse:
		return nil, kr.preferKey(string(rest))
	case stepRemove:
		return nil, kr.keepKey(string(rest))
	case stepGive:
		return kr.sendKey(from, string(rest))
	case stepLead:
		return kr.serveLeadKeyStep(ctx, rest)
	default:
		return nil, fmt.Errorf("unknown step %d", step)
	}
}

// sendKey returns the key of the given name to a member that lacks this key.
func (kr *keyRotation) sendKey(to, name string) ([]byte, error) {
	if !kr.configured(to) {
		return nil, fmt.Errorf("%s is not a member of the cluster", to)
	}
	key, ok := kr.keyNamed(name)
	if !ok {
		return nil, fmt.Errorf("this node lacks key %s", name)
	}
	return key[:], nil
}

func (kr *keyRotation) serveLeadKeyStep(ctx context.Context, body []byte) ([]byte, error) {
	if len(body) == 0 || len(body) < 1+int(body[0]) {
		return nil, errMalformed
	}
	step, rest := string(body[1:1+body[0]]), body[1+body[0]:]
	var given *pki.Key
	switch len(rest) {
	case 0:
	case pki.KeyBytes:
		given = (*pki.Key)(rest)
	default:
		return nil, errMalformed
	}
	made, err := kr.runKeyStep(ctx, step, given)
	if errors.Is(err, ErrImpossible) {
		return json.Marshal(keyStepResponse{Refused: err.Error()})
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(keyStepResponse{Made: made})
}
