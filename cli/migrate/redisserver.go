package migrate

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
)

const (
	dialTimeout = 10 * time.Second
	// callTimeout limits the time for the replies to one pipeline. A node waits some seconds for a new leader.
	callTimeout = 30 * time.Second
	// maxReplyBytes limits one reply of a server: a page of SCAN, or a value.
	maxReplyBytes = 64 << 20
	// pipelineBytes limits the commands that are sent before their replies are read. More could block both sides, as each
	// would wait until the other one reads.
	pipelineBytes = 32 << 10
)

// redisServer is a connection to a Redis server or to the Redis port of a node.
type redisServer struct {
	address *url.URL
	conn    net.Conn
	client  *resp.Client
}

// parseRedisURL parses redis://USER:PASSWORD@HOST:PORT/DATABASE, or the same with ?db=DATABASE. The path of the result is
// the number of the database. The errors do not contain any of the text, because a part of the password may be anywhere in it.
func parseRedisURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil {
		return nil, errors.New("is not a URL: write redis://:PASSWORD@HOST:PORT/DATABASE, and %XX for special characters in the password")
	}
	u.Path = strings.Trim(u.Path, "/")
	if database, found := strings.CutPrefix(u.RawQuery, "db="); found && u.Path == "" {
		u.Path, u.RawQuery = database, ""
	}
	switch {
	case u.Scheme != "redis" && u.Scheme != "rediss":
		return nil, errors.New("must begin with redis:// or, with TLS, rediss://")
	case u.Hostname() == "":
		return nil, errors.New("has no host")
	case strings.Trim(u.Path, "0123456789") != "" || u.RawQuery != "" || u.Fragment != "":
		return nil, errors.New("may have only the number of a database after the host, as /3 or ?db=3: remove other parameters, and write / ? # in the password as %2F %3F %23")
	}
	if u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), "6379")
	}
	return u, nil
}

// openRedis connects, logs in and selects the database.
func openRedis(ctx context.Context, address *url.URL) (*redisServer, error) {
	s := &redisServer{address: address}
	dialer := &net.Dialer{Timeout: dialTimeout}
	var err error
	if address.Scheme == "rediss" {
		s.conn, err = (&tls.Dialer{NetDialer: dialer}).DialContext(ctx, "tcp", address.Host)
	} else {
		s.conn, err = dialer.DialContext(ctx, "tcp", address.Host)
	}
	if err != nil {
		return nil, s.broken(ctx, err)
	}
	s.client = resp.NewClient(s.conn, maxReplyBytes)
	if err := s.logIn(ctx); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

func (s *redisServer) logIn(ctx context.Context) error {
	if password, ok := s.address.User.Password(); ok {
		login := []string{"AUTH", password}
		if user := s.address.User.Username(); user != "" {
			login = []string{"AUTH", user, password}
		}
		if _, err := s.do(ctx, login...); err != nil {
			return err
		}
	}
	if s.address.Path != "" {
		if _, err := s.do(ctx, "SELECT", s.address.Path); err != nil {
			return err
		}
	}
	return nil
}

func (s *redisServer) Close() { s.conn.Close() }

type serverKind int

const (
	singleRedis serverKind = iota
	redisCluster
	holdfastNode
)

// kind asks the server what it is.
func (s *redisServer) kind(ctx context.Context) (serverKind, error) {
	info, err := s.do(ctx, "INFO", "server")
	rejection, _ := errors.AsType[resp.Error](err)
	switch {
	case strings.Contains(info.Text, "holdfast_version:"):
		return holdfastNode, nil
	case strings.Contains(info.Text, "_mode:cluster"): // redis_mode, or Valkey's server_mode
		return redisCluster, nil
	case strings.HasPrefix(string(rejection), "NOPERM"), strings.HasPrefix(string(rejection), "ERR unknown command"):
		return singleRedis, nil // a node never forbids INFO
	}
	return singleRedis, err
}

// do sends one command. An error reply is returned as an error.
func (s *redisServer) do(ctx context.Context, command ...string) (resp.Reply, error) {
	replies, err := s.doAll(ctx, [][]string{command})
	if err != nil {
		return resp.Reply{}, err
	}
	return replies[0], nil
}

// doAll sends commands in a pipeline. The first error reply, even inside a transaction, is returned as an error.
func (s *redisServer) doAll(ctx context.Context, commands [][]string) ([]resp.Reply, error) {
	replies, err := s.pipeline(ctx, commands)
	for i, reply := range replies {
		if failed := slices.IndexFunc(reply.List, isError); failed >= 0 {
			reply = reply.List[failed]
		}
		if isError(reply) {
			return nil, s.rejected(commands[i][0], reply)
		}
	}
	return replies, err
}

// rejected returns the error for an error reply. It names only the command, because the arguments are secret.
func (s *redisServer) rejected(command string, reply resp.Reply) error {
	if strings.HasPrefix(reply.Text, "NOAUTH") {
		return fmt.Errorf("%s needs a password: write %s://:PASSWORD@HOST:PORT, with the colon before the password (%w)",
			s.address.Host, s.address.Scheme, resp.Error("NOAUTH"))
	}
	return fmt.Errorf("%s replies to %s: %w", s.address.Host, command, resp.Error(reply.Text))
}

// pipeline sends commands and returns their replies, in the same order. An error means that the connection cannot be used
// any more.
func (s *redisServer) pipeline(ctx context.Context, commands [][]string) ([]resp.Reply, error) {
	stop := context.AfterFunc(ctx, func() { s.conn.Close() })
	defer stop()
	replies := make([]resp.Reply, 0, len(commands))
	for len(replies) < len(commands) {
		if err := s.conn.SetDeadline(time.Now().Add(callTimeout)); err != nil {
			return nil, s.broken(ctx, err)
		}
		end := len(replies)
		for size := 0; end < len(commands) && size < pipelineBytes; end++ {
			for _, arg := range commands[end] {
				size += len(arg)
			}
		}
		some, err := s.client.Pipeline(commands[len(replies):end]...)
		if err != nil {
			return nil, s.broken(ctx, err)
		}
		replies = append(replies, some...)
	}
	return replies, nil
}

// errNoConnection is the error if a server cannot be reached, ends the connection or does not respond.
var errNoConnection = errors.New("no connection")

func (s *redisServer) broken(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("%w to %s: %w", errNoConnection, s.address.Host, err)
}
