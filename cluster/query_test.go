package cluster

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestQuery_RespondsEvenWithoutMajority(t *testing.T) {
	var leftAlone atomic.Bool
	simulate(t, 4, func(c *Config) {
		if c.NodeID == "n4" {
			return
		}
		c.OnQuery = func(ctx context.Context, topic string, body []byte) ([]byte, error) {
			switch topic {
			case "echo":
				return append([]byte(c.NodeID+" "), body...), nil
			case "large":
				return make([]byte, MaxQueryBytes+1), nil
			case "wait":
				<-ctx.Done()
				leftAlone.Store(true)
				return nil, ctx.Err()
			}
			return nil, errors.New("no such topic: " + topic)
		}
	}, func(s *sim) {
		from := s.nodes["n1"].node
		ask := func(member, topic, body string) (string, error) {
			ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
			defer cancel()
			response, err := from.Query(ctx, member, topic, []byte(body))
			return string(response), err
		}
		s.eventually(10*time.Second, "all are members", func() bool { return len(from.MemberIDs()) == 4 })
		for _, member := range []string{"n1", "n2"} {
			if got, err := ask(member, "echo", "hello"); err != nil || got != member+" hello" {
				t.Errorf("%s answers %q, %v", member, got, err)
			}
			if _, err := ask(member, "tea", ""); err == nil || !strings.Contains(err.Error(), "no such topic: tea") {
				t.Errorf("%s: a refusal became %v", member, err)
			}
			if _, err := ask(member, "large", ""); err == nil || !strings.Contains(err.Error(), "the response has 1048577 bytes") {
				t.Errorf("%s: an answer that is too large: %v", member, err)
			}
		}
		for _, c := range []struct {
			member, topic string
			bytes         int
			want          string
		}{
			{"n4", "echo", 0, unknownMethod(methodQuery).Error()},
			{"n9", "echo", 0, ErrUnknownMember.Error()},
			{"n2", "echo", MaxQueryBytes + 1, "the question has 1048577 bytes"},
			{"n2", strings.Repeat("t", 65), 0, "the topic has 65 bytes"},
		} {
			if _, err := ask(c.member, c.topic, string(bytes.Repeat([]byte{'b'}, c.bytes))); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s %.9s: %v, want %s", c.member, c.topic, err, c.want)
			}
		}

		ctx, cancel := context.WithCancel(s.t.Context())
		time.AfterFunc(time.Second, cancel)
		if _, err := from.Query(ctx, "n2", "wait", nil); err == nil {
			t.Error("a question that was given up has an answer")
		}
		s.eventually(time.Second, "the member stops to work on it", leftAlone.Load)

		s.kill("n3")
		s.kill("n4")
		s.eventually(10*time.Second, "there is no leader", func() bool { return !from.Leading() && !s.nodes["n2"].node.Leading() })
		if got, err := ask("n2", "echo", "alone"); err != nil || got != "n2 alone" {
			t.Errorf("without a majority: %q, %v", got, err)
		}
		if _, err := ask("n3", "echo", ""); err == nil {
			t.Error("a dead member answers")
		}
	})
}
