package auth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage/textfile"
)

const (
	// A key set may be downloaded downloadBurst times in quick succession, and then once per downloadInterval. Anyone can send
	// tokens with random key ids, and each of them may start a download.
	downloadBurst    = 5
	downloadInterval = 10 * time.Second
	// recheckAfter is how long the issuer is not asked again for a key that its key set does not contain. An issuer may
	// sign tokens with a new key shortly before all of its servers publish that key.
	recheckAfter = 10 * time.Second
	// maxUnknownKids limits how many such key ids are remembered.
	maxUnknownKids = 1000
)

// ErrDownloadLimit comes with session.ErrStaleNode if the node and the issuer work, but tokens with unknown key ids have used up the
// downloads.
var ErrDownloadLimit = errors.New("too many downloads of the key set")

// keySource holds the current key set of one issuer. Only one download runs at a time. Downloads run in their own
// goroutines, because several callers may wait for the same one.
type keySource struct {
	issuer  Issuer
	fetcher fetcher
	logger  *slog.Logger

	ctx     context.Context // ends all downloads when Logins is closed
	running sync.WaitGroup

	mu        sync.Mutex
	closed    bool
	set       *keySet                       // nil before the first successful download
	from      string                        // address or file of the current set
	ignored   string                        // why the last download did not use the discovery document
	loaded    time.Time                     // time of the last successful download, by the monotonic clock
	downloads *rate.Limiter                 // limits how often a download starts
	started   uint64                        // number of downloads that have started
	succeeded uint64                        // number of the last successful download
	fetching  chan struct{}                 // closed at the end of the running download; nil if there is none
	unknown   *lru.Cache[string, time.Time] // key ids that the key set does not contain, and when that was found out
}

func newKeySource(ctx context.Context, issuer Issuer, f fetcher, logger *slog.Logger) *keySource {
	unknown, err := lru.New[string, time.Time](maxUnknownKids)
	if err != nil {
		panic("auth: " + err.Error()) // impossible for a positive size
	}
	return &keySource{
		issuer: issuer, fetcher: f, logger: logger, ctx: ctx,
		downloads: rate.NewLimiter(rate.Every(downloadInterval), downloadBurst), unknown: unknown,
	}
}

// lookup returns the issuer's key set for checking a token with this key id and algorithm. If the current set has no such key,
// the issuer may have a new one. Only a download that starts after this call can tell, so lookup waits for one. If none can start now,
// or if it fails, lookup returns session.ErrStaleNode. ctx limits the wait.
func (s *keySource) lookup(ctx context.Context, kid, algorithm string) (*keySet, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.issuer.JWKSFile != "" {
		return s.set, nil
	}
	startedBefore, awaited := s.started, uint64(0)
	for {
		if s.set.named(kid, algorithm) != nil {
			return s.set, nil
		}
		if s.succeeded > startedBefore {
			s.unknown.Add(kid, time.Now())
		}
		if at, there := s.unknown.Get(kid); there && time.Since(at) < recheckAfter {
			return s.set, nil
		}
		if s.succeeded < awaited || !s.download() {
			return nil, s.notYet()
		}
		awaited = s.started
		if err := s.awaitDownload(ctx); err != nil {
			return nil, err
		}
	}
}

// renew waits for a new download of the key set, and reports whether it succeeded. It is for tokens with an invalid signature: some
// issuers give a new key the id of the old one. A set that is younger than recheckAfter is not downloaded again.
func (s *keySource) renew(ctx context.Context) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.succeeded
	if s.issuer.JWKSFile != "" || time.Since(s.loaded) < recheckAfter || !s.download() {
		return false
	}
	return s.awaitDownload(ctx) == nil && s.succeeded > before
}

// refresh downloads the key set again whenever it's older than refreshAge, until Logins is closed. It doesn't depend on logins, because
// the first one after a quiet time would either accept a withdrawn key or wait for the issuer.
func (s *keySource) refresh() {
	for tick := time.Tick(refreshInterval); ; {
		select {
		case <-s.ctx.Done():
			return
		case <-tick:
		}
		s.mu.Lock()
		if s.set != nil && time.Since(s.loaded) >= refreshAge {
			s.download()
		}
		s.mu.Unlock()
	}
}

// prefetch starts the first download in the background.
func (s *keySource) prefetch() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.set == nil {
		s.download()
	}
}

// notYet returns the error for a token whose key may be in the next download. The caller holds s.mu.
func (s *keySource) notYet() error {
	wait := max(time.Second, time.Duration((1-s.downloads.Tokens())*float64(downloadInterval)))
	what := "the issuer's keys have not been downloaded yet"
	if s.set != nil {
		what = "the token's key is unknown, and the issuer's new keys have not been downloaded yet"
	}
	err := session.ErrStaleNode.With("%s: try again in %.0f s", what, math.Ceil(wait.Seconds()))
	err.RetryAfter = wait
	if s.set != nil && s.succeeded == s.started {
		return errors.Join(err, ErrDownloadLimit)
	}
	return err
}

// awaitDownload waits for the end of the running download. The caller holds s.mu, which is unlocked during the wait.
func (s *keySource) awaitDownload(ctx context.Context) error {
	fetching := s.fetching
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case <-fetching:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// download starts a download, unless one is running or the limit is reached. It reports whether one is running now. The
// caller holds s.mu.
func (s *keySource) download() bool {
	if s.fetching != nil {
		return true
	}
	if s.closed || !s.downloads.Allow() {
		return false
	}
	s.started++
	done := make(chan struct{})
	s.fetching = done
	known := s.from
	s.running.Go(func() {
		found, err := s.fetcher.keys(s.ctx, s.issuer, known)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.store(found, err)
		s.fetching = nil
		close(done)
	})
	return true
}

// store stores the result of a download. The caller holds s.mu.
func (s *keySource) store(found fetchResult, err error) {
	if err != nil {
		if s.ctx.Err() == nil {
			s.logger.Warn("downloading a login key set failed", "issuer", s.issuer.Issuer, "url", found.from, "error", err)
		}
		return
	}
	s.replace(found.set, found.from)
	s.loaded, s.succeeded = time.Now(), s.started
	ignored := ""
	if found.ignored != nil {
		ignored = found.ignored.Error()
	}
	if ignored != "" && ignored != s.ignored {
		s.logger.Warn("a login key set was downloaded without using the discovery document", "issuer", s.issuer.Issuer, "url", found.from, "error", ignored)
	}
	s.ignored = ignored
}

// replace puts a key set in use. The caller holds s.mu.
func (s *keySource) replace(set *keySet, from string) {
	if set.unusable != nil && (s.set == nil || s.set.unusable == nil) {
		s.logger.Warn("a login key set has no usable key, so the issuer's logins and logouts get 503", "issuer", s.issuer.Issuer,
			"from", from, "error", set.unusable, "do", "add the issuer's public key for signatures to that key set")
	}
	s.set, s.from = set, from
}

// reload reads the key set from its file again. After an error the old set remains in use.
func (s *keySource) reload() error {
	if s.issuer.JWKSFile == "" {
		return nil
	}
	raw, err := textfile.Read(s.issuer.JWKSFile, maxJWKSBytes)
	if err != nil {
		return fmt.Errorf("read jwt-jwks-file: %w", err)
	}
	set, err := parseJWKS(raw)
	if err != nil {
		return fmt.Errorf("jwt-jwks-file %s: %w", s.issuer.JWKSFile, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replace(set, s.issuer.JWKSFile)
	return nil
}
