package auth

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// useWait is how long the record of a use waits for Kafka.
const useWait = time.Minute

// applyUse handles the record of a token's use. t.mu must be locked.
func (t *Tokens) applyUse(id string, value []byte) {
	var use access.Use
	if value == nil || topic.Unmarshal(value, &use) != nil {
		delete(t.used, id)
		return
	}
	t.used[id] = use.At
}

// claimUse reports whether the use of a token at now is to be recorded. Of requests that
// arrive together, only one gets true.
func (t *Tokens) claimUse(id string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.used[id]) < access.UseEvery {
		return false
	}
	t.used[id] = now
	return true
}

// noteUse records that a token was accepted. The request does not wait for that, because
// the history must stay readable while Kafka is down.
func (g *Authenticator) noteUse(ctx context.Context, id string) {
	now := g.o.Now()
	if g.o.Kafka == nil || id == "" {
		return
	}
	claimed := g.o.Tokens.claimUse(id, now)
	if !claimed {
		return
	}
	value, _ := topic.Marshal(access.Use{V: topic.Version, At: now.UTC().Truncate(time.Second)}) // never fails
	record := &kgo.Record{Topic: g.o.Names.Access(), Key: []byte(access.UseKeyPrefix + id), Value: value}
	go func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), useWait)
		defer cancel()
		if err := g.o.Kafka.ProduceSync(ctx, record); err != nil {
			g.o.Log.Warn("cannot record when a token was last used. The token still works", "token", id, "error", err)
		}
	}()
}
