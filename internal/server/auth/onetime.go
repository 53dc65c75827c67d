package auth

import (
	"crypto/rand"
	"encoding/binary"
	"maps"
	"net/http"
	"net/url"
	"sync"
	"time"
)

const (
	// oneTimeTTL is how long a one-time URL is valid.
	oneTimeTTL = 24 * time.Hour
	// maxUsed limits how many used URLs are remembered. If there are more, all
	// one-time URLs are refused until the oldest ones have expired.
	maxUsed = 10_000
	// oneTimeCodeBytes is the length of a code: the expiry time and random bytes.
	oneTimeCodeBytes = 8 + 16
)

// OneTimeURL returns a URL that logs in one person within a day. base is the
// server's URL, such as http://127.0.0.1:8080. Everybody who knows the
// installation's key can create such URLs.
func OneTimeURL(base string, key []byte, now time.Time) string {
	var payload [oneTimeCodeBytes]byte
	binary.BigEndian.PutUint64(payload[:], uint64(now.Add(oneTimeTTL).Unix()))
	_, _ = rand.Read(payload[8:]) // never fails
	return base + OneTimePath + "?" + url.Values{"code": {sign(deriveKey(key, "once"), payload[:])}}.Encode()
}

// oneTimeCodes remembers which one-time URLs have been used.
//
// It forgets them when the process ends, so it refuses the URLs of earlier ones.
type oneTimeCodes struct {
	key   []byte
	since time.Time // in whole seconds, like the times in codes

	used replayCache
}

// replayCache remembers what has been used, each until it expires.
type replayCache struct {
	mu    sync.Mutex
	until map[string]time.Time
}

// firstUse reports whether id is used for the first time. It also returns false if
// maxUsed others have been used and have not expired.
func (f *replayCache) firstUse(id string, ends, now time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.until, func(_ string, ends time.Time) bool { return !now.Before(ends) })
	if _, again := f.until[id]; again || len(f.until) >= maxUsed {
		return false
	}
	if f.until == nil {
		f.until = map[string]time.Time{}
	}
	f.until[id] = ends
	return true
}

func newOneTimeCodes(key []byte, now time.Time) *oneTimeCodes {
	return &oneTimeCodes{key: deriveKey(key, "once"), since: now.Truncate(time.Second)}
}

// redeem reports whether a code is valid, and marks it as used.
func (o *oneTimeCodes) redeem(code string, now time.Time) bool {
	payload, err := verify(o.key, code)
	if err != nil || len(payload) != oneTimeCodeBytes {
		return false
	}
	ends := time.Unix(int64(binary.BigEndian.Uint64(payload)), 0)
	if !now.Before(ends) || ends.Add(-oneTimeTTL).Before(o.since) {
		return false
	}
	return o.used.firstUse(string(payload), ends, now)
}

// loginOneTime begins a session for a one-time URL.
func (g *Authenticator) loginOneTime(w http.ResponseWriter, r *http.Request) {
	now, from := g.o.Now(), remoteOf(r)
	switch {
	case g.o.Local == nil:
		writeError(w, r, &httpError{http.StatusNotFound, "this server does not use one-time URLs"})
	case g.failures.exhausted(from.address, now):
		writeError(w, r, g.tooManyFailures())
	case !g.oneTime.redeem(r.URL.Query().Get("code"), now):
		g.failures.allow(from.address, now)
		writeError(w, r, &httpError{http.StatusForbidden, `this URL has already been used or has expired (after a day, or a restart). Run "belfry open" for a new one`})
	default:
		p := *g.o.Local
		g.startSession(w, r, session{Name: p.Name, Role: p.Role, Scope: p.Scope, Ends: now.Add(localSessionTTL)}, "/")
	}
}
