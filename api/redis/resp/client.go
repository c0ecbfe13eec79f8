package resp

import (
	"bufio"
	"io"
)

// Client sends commands to a Redis server and reads the replies. Only one goroutine may use it. The caller owns the
// connection, its deadlines included.
type Client struct {
	conn    io.ReadWriter
	pending Writer // commands that were not sent yet
	replies replyReader
}

// NewClient returns a client for a connection. It rejects a reply of more than maxReplyBytes.
func NewClient(conn io.ReadWriter, maxReplyBytes int) *Client {
	return &Client{conn: conn, replies: replyReader{in: bufio.NewReader(conn), maxBytes: maxReplyBytes}}
}

// Send adds a command to the pipeline. Flush sends it.
func (c *Client) Send(args ...string) {
	c.pending.Array(len(args))
	for _, arg := range args {
		c.pending.String(arg)
	}
}

// Flush sends the commands of the pipeline.
func (c *Client) Flush() error {
	_, err := c.conn.Write(c.pending.Bytes)
	c.pending.Bytes = c.pending.Bytes[:0]
	return err
}

// Receive reads the next reply. Every command has one, in the order in which the commands were sent. An error reply is
// returned as a Reply, because the connection can still be used; any error means that it cannot.
func (c *Client) Receive() (Reply, error) { return c.replies.read() }

// Pipeline sends commands at once and reads their replies, which are in the same order. An error means that the connection cannot
// be used any more.
func (c *Client) Pipeline(commands ...[]string) ([]Reply, error) {
	for _, command := range commands {
		c.Send(command...)
	}
	if err := c.Flush(); err != nil {
		return nil, err
	}
	replies := make([]Reply, len(commands))
	for i := range replies {
		var err error
		if replies[i], err = c.Receive(); err != nil {
			return nil, err
		}
	}
	return replies, nil
}

// Do sends one command and reads its reply. An error reply is returned as an Error.
func (c *Client) Do(args ...string) (Reply, error) {
	replies, err := c.Pipeline(args)
	if err != nil {
		return Reply{}, err
	}
	if replies[0].Kind == ErrorKind {
		err = Error(replies[0].Text)
	}
	return replies[0], err
}
