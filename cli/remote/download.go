package remote

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/httpclient"
	"github.com/holdfastdb/holdfast/internal/output"
)

const (
	// transferStall is the longest time that a download may receive nothing. Nodes abort a stalled transfer after half
	// this time.
	transferStall = time.Minute
	// transferDial limits the TCP connect, the TLS handshake, and the wait for a node's 100 Continue before an upload.
	transferDial = 10 * time.Second
)

// TransferClient sends and receives archives. It has no time limit for a whole transfer, because large archives take long.
var TransferClient = httpclient.New(httpclient.WithPings(&http.Transport{
	Proxy: nil, DisableKeepAlives: true, ExpectContinueTimeout: transferDial,
	DialContext:    dialTransfer((&net.Dialer{Timeout: transferDial}).DialContext),
	DialTLSContext: dialTransfer(dialTLS),
}), 0)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

func dialTransfer(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &transferConn{Conn: conn, closed: make(chan struct{})}, nil
	}
}

// transferConn keeps a write error from hiding the server's response. HAProxy, for example, rejects an upload halfway and
// hangs up. net/http then reports whichever it sees first: the response, or "broken pipe". So a failed Write blocks until
// Close. net/http calls Close when the response has been read, a read fails, or the request is canceled.
type transferConn struct {
	net.Conn
	closed chan struct{}
	once   sync.Once
}

func (c *transferConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err != nil {
		<-c.closed
	}
	return n, err
}

func (c *transferConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// Transfer calls a function with the address of one node after the other until one transfer succeeds. If a node responds with a
// 4xx status, Transfer returns this error and tries no other node. It skips silent nodes, because a transfer would wait forever.
func (r *Remote) Transfer(ctx context.Context, transfer func(addr string) error) error {
	var faults []error
	for i, addr := range r.Addrs {
		err := probe(ctx, addr)
		if err == nil {
			err = transfer(addr)
		}
		if err == nil {
			r.prefer(i)
		}
		rejected, responded := errors.AsType[*Rejection](err)
		if err == nil || responded && rejected.Status/100 != 5 || ctx.Err() != nil {
			return err
		}
		faults = append(faults, err)
	}
	return output.OneLine(faults)
}

// probe returns an error if a node is silent. Any response will do, because a load balancer may block /livez.
func probe(ctx context.Context, addr string) error {
	err := new(Remote).sendOne(ctx, addr, http.MethodGet, "/livez", nil, nil)
	if _, responded := errors.AsType[*Rejection](err); responded {
		return nil
	}
	return err
}

// Download requests a file, and returns the response and the address of the node that has sent it. The caller must close the
// body. Reading it fails if nothing arrives for transferStall.
func (r *Remote) Download(ctx context.Context, path string) (response *http.Response, from string, err error) {
	err = r.Transfer(ctx, func(addr string) error {
		from = addr
		response, err = r.downloadFrom(ctx, addr, path)
		return err
	})
	return response, from, err
}

func (r *Remote) downloadFrom(ctx context.Context, addr, path string) (*http.Response, error) {
	ctx, cancel := context.WithCancel(ctx)
	request, err := r.NewRequest(ctx, addr, http.MethodGet, path, nil)
	if err != nil {
		cancel()
		return nil, err
	}
	response, err := Do(TransferClient, addr, request)
	if err != nil {
		cancel()
		return nil, err
	}
	response.Body = &timedBody{response.Body, time.AfterFunc(transferStall, cancel), cancel}
	return response, nil
}

// timedBody cancels a download that has received nothing for transferStall.
type timedBody struct {
	io.ReadCloser
	timer  *time.Timer
	cancel context.CancelFunc
}

func (l *timedBody) Read(p []byte) (int, error) {
	l.timer.Reset(transferStall)
	return l.ReadCloser.Read(p)
}

func (l *timedBody) Close() error {
	l.timer.Stop()
	defer l.cancel()
	return l.ReadCloser.Close()
}
