package pki

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/storage/textfile/pemfile"
	"github.com/holdfastdb/holdfast/storage/textfile/provided"
)

const (
	// lookInterval is the minimum time between two looks at certificate files that have not
	// caused a rejection.
	lookInterval = time.Second
	// fileCheckTimeout limits how long handshakes wait for a check of the files. The files may be on a hung mount.
	fileCheckTimeout = 500 * time.Millisecond
	// maxReads is how often the files are read if they change at the same time.
	maxReads = 3
	// maxVerdicts is the maximum number of nodes about which an ownFiles remembers whether
	// their certificate is valid.
	maxVerdicts = 256
)

// Files are the paths of an operator's own certificates in PEM. A file may be replaced at
// any time, also by a change of a symbolic link in its path.
type Files struct {
	// CA contains the certificate authorities that sign the nodes' certificates.
	CA string
	// Cert contains this node's certificate and its intermediates. The certificate must name
	// the node and be valid for clients and servers. Cert and Key may be empty: this node
	// then shows a certificate that is derived from the cluster key.
	Cert string
	// Key contains the private key of Cert. Other users of the machine must not have access
	// to the file.
	Key string
	// Only means that a node without a valid certificate of CA is rejected. Otherwise the
	// cluster key suffices, and such a node is only reported.
	Only bool
}

// Validate returns an error if some of the files are missing.
func (f Files) Validate() error {
	switch {
	case (f.Cert == "") != (f.Key == ""):
		return errors.New("cluster-cert and cluster-cert-key must be set together")
	case f.Cert != "" && f.CA == "":
		return errors.New("cluster-ca is required with cluster-cert")
	case f.Only && f.Cert == "":
		return errors.New("cluster-ca-only needs cluster-ca, cluster-cert and cluster-cert-key")
	}
	return nil
}

// Load reads the files once. It returns the certificate of the node with this id, or nil if
// Cert is empty, and an error if other nodes would not accept the certificate.
func (f Files) Load(id string, now time.Time) (*x509.Certificate, error) {
	o, err := openFiles(Config{NodeID: id, Files: f, Now: func() time.Time { return now }})
	if err != nil || o.current.cert == nil {
		return nil, err
	}
	return o.current.cert.Leaf, nil
}

// ownFiles provides an operator's own certificates, and checks those of other nodes.
type ownFiles struct {
	id    string
	files Files
	log   *slog.Logger

	// Only the running look uses the next two fields.
	seen  []fs.FileInfo // of the files whose content is current
	fault string        // the last logged reason why changed files are not used, as reason returns it

	mu      sync.Mutex // never held during file access
	current material
	looked  time.Time
	looking <-chan struct{} // nil unless a look is running; closed at its end or after fileCheckTimeout
	// reread is the pool at the last call of Reread.
	reread *x509.CertPool
	// verdicts contains the last logged result of the check of each other node's certificate:
	// "", or the reason why it is not valid.
	verdicts map[string]string
}

// material is the content of the certificate files.
type material struct {
	pool *x509.CertPool
	cert *tls.Certificate // nil if Files.Cert is empty
}

func openFiles(c Config) (*ownFiles, error) {
	if err := c.Files.Validate(); err != nil {
		return nil, err
	}
	o := &ownFiles{id: c.NodeID, files: c.Files, log: c.Logger, looked: c.Now(), verdicts: make(map[string]string)}
	var err error
	o.current, o.seen, err = o.read(c.Now())
	o.reread = o.current.pool
	return o, err
}

// latest returns the content of the certificate files. It first looks for changes, unless the last look is younger than maxAge.
func (o *ownFiles) latest(now time.Time, maxAge time.Duration) material {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.looking == nil && now.Sub(o.looked).Abs() >= maxAge {
		ctx, done := context.WithTimeout(context.Background(), fileCheckTimeout)
		o.looked, o.looking = now, ctx.Done()
		go func() {
			defer done()
			next, changed := o.look(now)
			o.mu.Lock()
			defer o.mu.Unlock()
			o.looking = nil
			if changed {
				o.current = next
			}
		}()
	}
	if looking := o.looking; looking != nil {
		o.mu.Unlock()
		<-looking
		o.mu.Lock()
	}
	return o.current
}

// look reads the certificate files if they have changed. It reports whether they have new, valid content.
func (o *ownFiles) look(now time.Time) (next material, changed bool) {
	if seen, err := o.stat(); err == nil && unchanged(o.seen, seen) {
		o.warnOfOldFiles()
		return material{}, false
	}
	next, seen, err := o.read(now)
	if err != nil {
		// The operator may have replaced only some of the files so far. The next look reads
		// all of them again.
		if o.fault != reason(err) {
			o.log.Warn("the changed cluster certificates are not valid, keeping the previous ones", "error", err)
		}
		o.fault = reason(err)
		return material{}, false
	}
	o.seen, o.fault = seen, ""
	attrs := []any{"ca", o.files.CA}
	if next.cert != nil {
		attrs = append(attrs, "cert", o.files.Cert, "not_after", next.cert.Leaf.NotAfter)
	}
	o.log.Info("cluster certificates read again", attrs...)
	return next, true
}

// warnOfOldFiles logs once that a mount hides a newer certificate file.
func (o *ownFiles) warnOfOldFiles() {
	for _, path := range o.paths() {
		err := provided.CheckCurrent(path)
		if err == nil {
			continue
		}
		if o.fault != reason(err) {
			o.log.Warn("the changed cluster certificates cannot be read, keeping the previous ones", "error", err)
		}
		o.fault = reason(err)
		return
	}
}

func (o *ownFiles) paths() []string {
	if o.files.Cert == "" {
		return []string{o.files.CA}
	}
	return []string{o.files.CA, o.files.Cert, o.files.Key}
}

func (o *ownFiles) stat() ([]fs.FileInfo, error) {
	var infos []fs.FileInfo
	for _, path := range o.paths() {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		infos = append(infos, info)
	}
	return infos, nil
}

// unchanged reports whether two results of stat are of the same files with the same content.
func unchanged(before, after []fs.FileInfo) bool {
	for i, a := range after {
		if b := before[i]; !os.SameFile(a, b) || a.Size() != b.Size() || !a.ModTime().Equal(b.ModTime()) {
			return false
		}
	}
	return true
}

// read returns the content of the certificate files. If they change meanwhile, it reads them
// again, because a certificate and the private key of another one do not fit.
func (o *ownFiles) read(now time.Time) (m material, seen []fs.FileInfo, err error) {
	for range maxReads {
		if seen, err = o.stat(); err != nil {
			return material{}, nil, err
		}
		m, err = o.load(now)
		if after, fault := o.stat(); fault == nil && unchanged(seen, after) {
			break
		}
	}
	return m, seen, err
}

// load reads each file once. It returns an error if other nodes would not accept this node's
// certificate.
func (o *ownFiles) load(now time.Time) (material, error) {
	pool, err := pemfile.LoadPool(o.files.CA)
	if err != nil || o.files.Cert == "" {
		return material{pool: pool}, err
	}
	stat, err := os.Stat(o.files.Key)
	if err != nil {
		return material{}, err
	}
	if err := checkPrivate(o.files.Key, stat); err != nil {
		return material{}, err
	}
	cert, err := pemfile.LoadKeyPair(o.files.Cert, o.files.Key)
	if err != nil {
		return material{}, err
	}
	chain := make([]*x509.Certificate, len(cert.Certificate))
	for i, raw := range cert.Certificate {
		if chain[i], err = x509.ParseCertificate(raw); err != nil {
			return material{}, fmt.Errorf("%s: %w", o.files.Cert, err)
		}
	}
	cert.Leaf = chain[0]
	m := material{pool: pool, cert: &cert}
	if err := m.verify(o.id, chain, now); err != nil {
		return material{}, fmt.Errorf("%s: %w", o.files.Cert, err)
	}
	return m, nil
}

// checkPrivate returns an error if other users of the machine can read a file, and this can be
// changed. The argument stat describes the file.
func checkPrivate(path string, stat fs.FileInfo) error {
	err := checkMode(stat)
	if err == nil {
		return nil
	}
	command := provided.CloseCommand(path)
	if command == "" {
		return nil
	}
	return fmt.Errorf("%s %w: run %s", path, err, command)
}

// verify returns an error unless the chain is an operator's certificate for the node with
// this id.
func (m material) verify(id string, chain []*x509.Certificate, now time.Time) error {
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	if err := verify(chain[0], m.pool, intermediates, now); err != nil {
		return err
	}
	return namesNode(chain[0], id)
}

// verify checks the certificate of another node, which has already proved the cluster key.
// Unless Files.Only is set, it only reports a certificate that is not valid.
func (o *ownFiles) verify(id string, chain []*x509.Certificate, now time.Time) error {
	err := o.latest(now, lookInterval).verify(id, chain, now)
	if err != nil { // perhaps the operator has just added the authority of this certificate
		err = o.latest(now, 0).verify(id, chain, now)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.report(id, err)
	if o.files.Only {
		return err
	}
	return nil
}

// report remembers the result of a check, and logs it if it has changed. The caller holds
// o.mu.
func (o *ownFiles) report(id string, err error) {
	verdict := reason(err)
	before, known := o.verdicts[id]
	if known && before == verdict || !known && len(o.verdicts) >= maxVerdicts {
		return
	}
	o.verdicts[id] = verdict
	switch {
	case err == nil:
		o.log.Info("the node shows a valid certificate of cluster-ca", "node", id)
	case !o.files.Only: // otherwise the caller logs the rejected connection
		o.log.Info("the node shows no valid certificate of cluster-ca, and is accepted by its cluster key alone until cluster-ca-only is set",
			"node", id, "error", err)
	}
}

// reason returns a text that stays the same while an error has the same reason. The text of
// the error itself may contain the current time.
func reason(err error) string {
	if err == nil {
		return ""
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		return fmt.Sprintf("invalid certificate, reason %d", invalid.Reason)
	}
	return err.Error()
}

// HasOwn reports whether there are certificates of an operator, so that OwnIsValid tells
// something.
func (a *Authority) HasOwn() bool { return a.own != nil }

// OwnIsValid reports whether the node with this id, at the other end of a connection, has
// shown a certificate of an operator's authority that is valid now, or was when the connection was opened.
// An open connection never shows a renewed certificate.
func (a *Authority) OwnIsValid(id string, state tls.ConnectionState, opened time.Time) bool {
	if a.own == nil {
		return false
	}
	now := a.now()
	m := a.own.latest(now, lookInterval)
	return m.verify(id, state.PeerCertificates, now) == nil || m.verify(id, state.PeerCertificates, opened) == nil
}

// Reread looks for changes of an operator's certificate files. It reports whether other
// authorities are trusted than at its last call. The caller must then check the existing
// connections with Peer.
func (a *Authority) Reread() bool {
	if a.own == nil {
		return false
	}
	o := a.own
	o.latest(a.now(), 0)
	o.mu.Lock()
	defer o.mu.Unlock()
	changed := !o.current.pool.Equal(o.reread)
	o.reread = o.current.pool
	return changed
}
