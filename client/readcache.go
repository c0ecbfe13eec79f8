package holdfast

import (
	"context"
	"crypto/sha256"
	"sync"
	"time"
)

// cacheTime is how long readCache adds sessions to a map before it starts a new one. It is also the maximum for the
// option MaxAge.
const cacheTime = time.Second

// maxCacheBytes limits the size of each of the two maps in readCache.
const maxCacheBytes = 16 << 20

// readCache holds the sessions that this process has read recently, for calls with MaxAge. Sessions are added to the
// map in the field "young". When this map is full or older than cacheTime, it moves to the field "old" and replaces the
// map there. In this way sessions are removed without a timer.
type readCache struct {
	mu         sync.Mutex
	young, old map[cacheKey]cachedSession
	began      time.Time // when the map "young" was created
	size       int       // of the map "young", in bytes
}

// cacheKey identifies a read. It includes the address and the user agent from ForClient, because the cluster may refuse
// the same token from another device.
type cacheKey struct {
	token     [sha256.Size]byte
	ip, agent string
}

// cachedSession is a session with the index at which it was read.
type cachedSession struct {
	session *Session
	index   string
	asked   time.Time // time just before the request was sent
}

func (r *readCache) keep(who cacheKey, what cachedSession) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.young == nil || what.asked.Sub(r.began) > cacheTime || r.size > maxCacheBytes {
		r.old, r.young = r.young, make(map[cacheKey]cachedSession)
		r.began, r.size = what.asked, 0
	}
	r.young[who] = what
	r.size += len(what.session.Data) + 1024
}

func (r *readCache) find(who cacheKey) (cachedSession, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if found, ok := r.young[who]; ok {
		return found, true
	}
	found, ok := r.old[who]
	return found, ok
}

// recent returns the session from the cache if the cached one is new enough for the options of the call. Otherwise it reads
// the session from a node.
func (s *UserSession) recent(ctx context.Context, t terms) (*Session, error) {
	who := cacheKey{s.tokenHash(), t.ip, t.agent}
	kept := &s.caller.client.reads
	asked := time.Now()
	if found, ok := kept.find(who); ok {
		age := asked.Sub(found.asked)
		live := age < time.Duration(found.session.ExpiresIn)*time.Second
		if live && age <= t.maxAge && covers(found.index, s.caller.known(s.subject(), t)) {
			s.caller.saw(found.index)
			session := *found.session // a copy, because the caller may change it
			return &session, nil
		}
	}
	session, index, err := s.get(ctx, t)
	if err != nil {
		return nil, err
	}
	kept.keep(who, cachedSession{session, index, asked})
	own := *session
	return &own, nil
}
