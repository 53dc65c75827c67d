package auth

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// Tokens contains the tokens and logouts of the topic "access" and follows changes.
type Tokens struct {
	mu  sync.RWMutex
	set *tokens.Set
	// used has the last recorded use of each token, by ID.
	used map[string]time.Time
	// logouts are by owner and session.
	logouts map[string]map[string]logout
	// loaded is closed when the topic has been read to its end once.
	loaded chan struct{}
	// next is the offset after the last record that was applied.
	next atomic.Int64
}

// NewTokens returns a Tokens without any token. Follow reads them.
func NewTokens() *Tokens {
	return &Tokens{
		set: tokens.NewSet(), used: map[string]time.Time{}, logouts: map[string]map[string]logout{}, loaded: make(chan struct{}),
	}
}

// retryDelay is the pause before the topic is read again after an error.
const retryDelay = 2 * time.Second

// Follow reads the topic until ctx ends, and returns the error of ctx. While reading
// fails, the tokens that it has read remain valid. An unreadable record
// revokes the token that it replaces.
func (t *Tokens) Follow(ctx context.Context, o kafka.Options, names topic.Names) error {
	var from *fetch.Cursor // nil until the topic is loaded
	markLoaded := sync.OnceFunc(func() { close(t.loaded) })
	for {
		var err error
		if from == nil {
			from, err = t.load(ctx, o, names)
		}
		if err == nil {
			markLoaded()
			err = from.Follow(ctx, o, t.take)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if fetch.OffsetsInvalid(err) {
			from = nil
		}
		o.Log.Warn("cannot read the API tokens from Kafka, so new and revoked tokens take effect later; retrying", "error", err)
		if !clock.Sleep(ctx, retryDelay) {
			return ctx.Err()
		}
	}
}

// load replaces all tokens with those in the topic, and returns where to go on reading. A topic
// that was created again has no tombstones for the old ones. Ended sessions stay ended.
func (t *Tokens) load(ctx context.Context, o kafka.Options, names topic.Names) (*fetch.Cursor, error) {
	fresh := NewTokens()
	from, err := fetch.Load(ctx, o, names.Access(), func(r *kgo.Record) error {
		if strings.HasPrefix(string(r.Key), logoutPrefix) {
			t.apply(string(r.Key), r.Value)
		}
		return fresh.take(r)
	})
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.set, t.used = fresh.set, fresh.used
	t.next.Store(fresh.next.Load())
	return from, nil
}

func (t *Tokens) take(r *kgo.Record) error {
	t.apply(string(r.Key), r.Value)
	t.next.Store(r.Offset + 1)
	return nil
}

// loadWait is how long a request waits for the topic to be read.
const loadWait = 5 * time.Second

// AwaitOffset waits until the record at an offset is in force, for at most loadWait.
func (t *Tokens) AwaitOffset(ctx context.Context, offset int64) {
	ctx, cancel := context.WithTimeout(ctx, loadWait)
	defer cancel()
	for t.next.Load() <= offset {
		select {
		case <-ctx.Done():
			return
		case <-time.After(2 * time.Millisecond):
		}
	}
}

// awaitLoaded reports whether the topic has been read to its end. Until then, a token
// that was revoked or a session that was ended would be accepted.
func (t *Tokens) awaitLoaded(ctx context.Context) bool {
	select {
	case <-t.loaded:
		return true
	case <-ctx.Done():
	case <-time.After(loadWait):
	}
	return false
}

func (t *Tokens) apply(key string, value []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if rest, ok := strings.CutPrefix(key, logoutPrefix); ok {
		t.applyLogout(rest, value)
		return
	}
	if id, ok := strings.CutPrefix(key, access.UseKeyPrefix); ok {
		t.applyUse(id, value)
		return
	}
	t.set.Apply(key, value)
	if len(t.set.ByID) > access.MaxTokens {
		delete(t.set.ByID, key)
	}
}

// Find returns the token with the text if it is valid at now.
func (t *Tokens) Find(text string, now time.Time) (access.Token, bool) {
	id, ok := access.IDOf(text)
	if !ok {
		return access.Token{}, false
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	one := t.set.ByID[id] // if it is missing, the zero Token has no hash and matches nothing
	return one, one.Valid(text, now)
}

// Has reports whether the token with the ID exists and is valid at now.
func (t *Tokens) Has(id string, now time.Time) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	one, ok := t.set.ByID[id]
	return ok && !one.Expired(now)
}
