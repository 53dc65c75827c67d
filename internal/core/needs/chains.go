package needs

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Each job of a chain gets a request of its own, and they arrive in any order. So a query that names
// a chain waits until the upstream job has its request too, and has come as far as the query.

// ChainedRun is a run that was requested as part of a chain.
type ChainedRun struct {
	Entry Entry `json:"entry"`
	// Needs are the upstream jobs that take part in the chain. Owed counts the dependants that have
	// yet to get a final answer.
	Needs []string `json:"needs,omitempty" bound:"job.MaxNeeds,job.MaxName" copy:"shared"`
	Owed  int      `json:"owed,omitzero" bound:"small"`
}

// Chain says that the job has got its request for a chain.
type Chain struct {
	ID string    `json:"id" bound:"maxWho"`
	At time.Time `json:"at"`
	// Stopped is the first due time that does not run, if the request was cancelled or refused.
	Stopped time.Time `json:"stopped,omitzero"`
}

// ChainProgress is the latest due time that a dependant has asked about in a chain.
type ChainProgress struct {
	Chain string    `json:"chain" bound:"maxWho"`
	Due   time.Time `json:"due"`
}

const (
	// MaxChains bounds Upstream.Chains. A chain that is older than all of them counts as finished.
	MaxChains = 100
	// askWithin is how long after the end of a chained run a dependant may take to ask for it.
	askWithin = time.Hour
	// maxAhead is how many due times the backfill of a job with outputs may be ahead of a dependant
	// in the same chain.
	maxAhead = 20
)

// NoteChain records a chain, or what has become of it.
func (u *Upstream) NoteChain(c Chain) {
	if i := slices.IndexFunc(u.Chains, func(old Chain) bool { return old.ID == c.ID }); i >= 0 {
		u.Chains[i].Stopped = c.Stopped
		return
	}
	u.Chains = append(u.Chains[max(0, len(u.Chains)-MaxChains+1):], c)
}

// chain returns the chain of a query, and false if its request has not come.
func (u *Upstream) chain(q *run.Query) (Chain, bool) {
	if i := slices.IndexFunc(u.Chains, func(c Chain) bool { return c.ID == q.Chain }); i >= 0 {
		return u.Chains[i], true
	}
	// Release 0.3 only marked the results.
	return Chain{}, len(u.Chains) == MaxChains && q.At.Before(u.Chains[0].At) ||
		slices.ContainsFunc(u.Results, func(e Entry) bool { return e.Chain == q.Chain })
}

// ChainedAt returns the chained run that was requested at an instant, or nil.
func (u *Upstream) ChainedAt(due time.Time) *ChainedRun {
	return u.findChained(func(e *Entry) bool { return e.Due.Equal(due) })
}

// ChainedRun returns the chained run with an ID, or nil.
func (u *Upstream) ChainedRun(id run.ID) *ChainedRun {
	return u.findChained(func(e *Entry) bool { return e.Run == id })
}

func (u *Upstream) findChained(fits func(*Entry) bool) *ChainedRun {
	for i := range slices.Backward(u.Chained) {
		if fits(&u.Chained[i].Entry) {
			return &u.Chained[i]
		}
	}
	return nil
}

// NeededChains counts the chained runs that are unfinished or that a dependant waits for.
func (u *Upstream) NeededChains(now time.Time) (n int) {
	for i := range u.Chained {
		if u.needsChained(&u.Chained[i], now) {
			n++
		}
	}
	return n
}

// ExpectsQueries reports whether a dependant may still ask about a chain. The shard asks before it drops the
// results of a job without dependants: right after an apply, a chain's request can come before their subscriptions.
func (u *Upstream) ExpectsQueries(now time.Time) bool {
	recent := func(c Chain) bool { return now.Sub(c.At) < askWithin }
	return slices.ContainsFunc(u.Chains, recent) || u.NeededChains(now) > 0
}

func (u *Upstream) needsChained(c *ChainedRun, now time.Time) bool {
	asks := func(d Dependant) bool {
		return slices.ContainsFunc(d.Queries, func(q OpenQuery) bool { return q.Chain == c.Entry.Chain })
	}
	if c.Entry.Result == run.ResultPending || slices.ContainsFunc(u.Dependants, asks) {
		return true
	}
	if c.Owed == 0 {
		return false
	}
	// A query for which there was no room is not kept, and its dependant sends it again.
	asksAgain := func(d Dependant) bool { return !d.Wants.To.IsZero() && !d.Wants.To.After(c.Entry.Due) }
	return now.Sub(c.Entry.At) < askWithin || slices.ContainsFunc(u.Dependants, asksAgain)
}

// Reach records that d, which may be nil, needs no earlier results of a chain than those for due.
func (d *Dependant) Reach(chain string, due time.Time) {
	if d == nil {
		return
	}
	due = instant.Latest(due, d.reached(chain)).UTC()
	d.Chains = slices.DeleteFunc(d.Chains, func(c ChainProgress) bool { return c.Chain == chain })
	d.Chains = append(d.Chains[max(0, len(d.Chains)-2*run.MaxBackfills+1):], ChainProgress{chain, due})
}

func (d *Dependant) reached(chain string) time.Time {
	if i := slices.IndexFunc(d.Chains, func(c ChainProgress) bool { return c.Chain == chain }); i >= 0 {
		return d.Chains[i].Due
	}
	return time.Time{}
}

// Outruns reports whether the backfill of a chain, which has come as far as through, must wait for
// a dependant. The outputs that are kept for it would grow without bound otherwise.
func (u *Upstream) Outruns(chain *run.Chain, through time.Time) bool {
	done := u.Results[:u.Results.index(through)+1]
	return slices.ContainsFunc(u.Dependants, func(d Dependant) bool {
		return slices.Contains(chain.Dependants, d.Job) && done.Ahead(chain.ID, d.reached(chain.ID)) >= maxAhead
	})
}
