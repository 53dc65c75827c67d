package auth

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

const (
	// logoutPrefix begins the keys of logouts in the topic "access". Earlier releases take such
	// a record for an unreadable token, which they ignore.
	logoutPrefix = "~logout/"
	// maxLogouts limits the single sessions of one owner that are remembered. A further logout
	// ends all sessions of the owner, which takes one record.
	maxLogouts = 100
	// logoutWait is how long a logout waits for Kafka.
	logoutWait = 5 * time.Second
)

// logout is the record of a session that was ended. Its key is logoutPrefix, the owner, a slash
// and the ID of the session. Without the ID it ends all sessions of the owner up to At.
type logout struct {
	V  int       `json:"v"`
	At time.Time `json:"at"`
	// EndsAt is when the session would have expired. The record of a single one is then removed.
	EndsAt time.Time `json:"ends_at,omitzero"`
}

// digest returns a short hash for a key.
func digest(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}

// owner identifies the token or the person that has logged in.
func (s *session) owner() string { return digest([]byte(s.Token + " " + s.Name)) }

// applyLogout handles a record whose key, without logoutPrefix, is given. t.mu must be locked.
func (t *Tokens) applyLogout(key string, value []byte) {
	owner, id, _ := strings.Cut(key, "/")
	var l logout
	if value == nil || topic.Unmarshal(value, &l) != nil {
		if delete(t.logouts[owner], id); len(t.logouts[owner]) == 0 {
			delete(t.logouts, owner)
		}
		return
	}
	if t.logouts[owner] == nil {
		t.logouts[owner] = map[string]logout{}
	}
	t.logouts[owner][id] = l
}

// loggedOut reports whether a logout has ended the session.
func (t *Tokens) loggedOut(s *session) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	ended := t.logouts[s.owner()]
	_, single := ended[s.id]
	all, ok := ended[""]
	return single || ok && !s.Began.After(all.At)
}

// logoutRecords returns the record that ends a session, and tombstones for the logouts of
// sessions that have expired.
func (t *Tokens) logoutRecords(s *session, now time.Time) []*kgo.Record {
	t.mu.RLock()
	defer t.mu.RUnlock()
	var records []*kgo.Record
	owner, remembered := s.owner(), 0
	for of, ended := range t.logouts {
		for id, l := range ended {
			switch {
			case id == "":
			case now.After(l.EndsAt.Add(time.Hour)): // other servers' clocks may be behind
				records = append(records, &kgo.Record{Key: []byte(logoutPrefix + of + "/" + id)})
			case of == owner:
				remembered++
			}
		}
	}
	id, l := s.id, logout{V: topic.Version, At: now.UTC(), EndsAt: s.Ends.UTC()}
	if remembered >= maxLogouts {
		id, l.EndsAt = "", time.Time{}
		if s.Began.After(now) { // by the clock of another server
			l.At = s.Began.UTC()
		}
	}
	value, _ := topic.Marshal(l) // never fails
	return append(records, &kgo.Record{Key: []byte(logoutPrefix + owner + "/" + id), Value: value})
}

// logout removes the cookie and ends its session, so that copies of the cookie stop working.
func (g *Authenticator) logout(w http.ResponseWriter, r *http.Request) {
	if postedByProgram(r) {
		writeError(w, r, &httpError{http.StatusUnauthorized, "you are not logged in"})
		return
	}
	g.sessions.end(w)
	if s, ok := g.sessions.read(r, g.o.Now()); ok && g.o.Tokens != nil {
		if err := g.storeLogout(r.Context(), &s); err != nil {
			g.o.Log.Warn("cannot store a logout in Kafka, so the session may still work on other servers", "who", s.Name, "error", err)
			writeError(w, r, &httpError{
				http.StatusServiceUnavailable,
				"you are logged out here, but Kafka did not confirm it; a copy of the cookie may still work on other servers",
			})
			return
		}
	}
	http.Redirect(w, r, LoginPath, http.StatusSeeOther)
}

// storeLogout ends a session on this server at once, and on the others through Kafka.
func (g *Authenticator) storeLogout(ctx context.Context, s *session) error {
	records := g.o.Tokens.logoutRecords(s, g.o.Now())
	for _, r := range records {
		r.Topic = g.o.Names.Access()
		g.o.Tokens.apply(string(r.Key), r.Value)
	}
	if g.o.Kafka == nil {
		return nil
	}
	// The client keeps trying after the wait, or after the browser has gone.
	written := make(chan error, 1)
	go func() { written <- g.o.Kafka.ProduceSync(context.WithoutCancel(ctx), records...) }()
	select {
	case err := <-written:
		return err
	case <-time.After(logoutWait):
		return context.DeadlineExceeded
	}
}
