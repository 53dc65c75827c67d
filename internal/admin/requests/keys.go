package requests

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// keysFor is how long an idempotency key is valid. Shards remember requests
	// for the same time.
	keysFor = 24 * time.Hour
	// maxRecent limits how many requests with keys are remembered.
	maxRecent = 10_000
)

// recent remembers the latest requests with keys. Older ones are looked up in
// the topic.
type recent struct {
	mu    sync.Mutex
	byID  map[string]run.Request
	order []string
}

// newRecent returns an empty memory of requests with idempotency keys.
func newRecent() *recent { return &recent{byID: map[string]run.Request{}} }

// find returns the request with that ID, if this process has sent or seen it lately.
func (r *recent) find(id string) (run.Request, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	q, ok := r.byID[id]
	return q, ok
}

// note remembers a request with an idempotency key, so that a repetition is recognised
// without reading Kafka. Beyond maxRecent, it forgets the oldest.
func (r *recent) note(q run.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, ok := r.byID[q.ID]; ok {
		return
	}
	r.byID[q.ID] = q
	r.order = append(r.order, q.ID)
	if len(r.order) > maxRecent {
		delete(r.byID, r.order[0])
		r.order = r.order[1:]
	}
}

// FindEarlier looks for an earlier request with the idempotency key of q. If there is one, it takes the place of q's request
// and q.Again is set, so that nothing is sent twice. q.Differs then says whether it asked for something else.
func (p *Preparer) FindEarlier(ctx context.Context, q *Draft) error {
	if q.Key == "" {
		return nil
	}
	before, again, err := p.before(ctx, &q.Request)
	if again {
		q.Differs = !asksTheSame(&before, &q.Request)
		q.Request, q.Again = before, true
	}
	return err
}

// asksTheSame reports whether two requests with the same idempotency key have the same options, such as
// parameters and period. If not, the sender has reused the key by mistake, and gets a warning.
func asksTheSame(a, b *run.Request) bool {
	sameValues := maps.Equal(a.Params, b.Params) && maps.Equal(a.Env, b.Env) && a.IgnoreNeeds == b.IgnoreNeeds
	samePeriod := a.From.Equal(b.From) && a.To.Equal(b.To) && a.OnlyMissed == b.OnlyMissed && a.Parallel == b.Parallel
	sameHosts := a.Type != run.RequestRun || slices.Equal(a.Hosts, b.Hosts) // the ledger chooses those of a rerun
	bothEnd := a.Until.IsZero() == b.Until.IsZero()                         // a repeated "for 2h" has a later end
	return sameValues && samePeriod && sameHosts && bothEnd && a.Hold == b.Hold && (a.Chain == nil) == (b.Chain == nil)
}

// KeyedID returns the ID of a request with an idempotency key. It is a hash of the sender, the job, the kind
// of request and the key, so a repetition has the same ID and its shard ignores it.
func KeyedID(who string, r *run.Request, key string) string {
	parts := []string{who, r.Job, string(r.Type), string(r.Run), r.Backfill, key}
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return "key-" + hex.EncodeToString(sum[:16])
}

// before returns the request of the last 24 hours that has the ID of r, if there is one. It asks the memory
// of this process first, and then Kafka, where another server may have written it.
func (p *Preparer) before(ctx context.Context, r *run.Request) (run.Request, bool, error) {
	since := r.At.Add(-keysFor)
	if before, ok := p.recent.find(r.ID); ok && before.At.After(since) {
		return before, true, nil
	}
	before, ok, err := findByID(ctx, p.author.Topics, r.Job, r.ID, since)
	if err != nil {
		return run.Request{}, false, err
	}
	if ok {
		p.recent.note(before)
	}
	return before, ok, nil
}
