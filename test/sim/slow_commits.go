package sim

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// longestStall is below commitWait and claimTimeout, so a transaction that stalls once is still committed.
const longestStall = 10 * time.Second

// The shares of requests that stall. Claims and recalls race with each other, so they stall often. If all
// requests did, a shard would hardly ever notice a late run before its claim.
const often, rarely = 0.4, 0.01

// WithSlowCommits returns a world in which transactions of shards and workers stall for seconds, while
// heartbeats arrive in time. Runs then stay on their queues, and shards move them while workers claim them.
// Of three seeds, one has messages, and one has each and locks. Only odd seeds have other faults too.
func WithSlowCommits(seed uint64) Config {
	c := []func(uint64) Config{Small, WithMessages, WithHosts}[seed%3](seed)
	c.SlowCommits = true
	c.Clusters, c.Slots, c.Lead = 1, 16, min(c.Lead, 2*time.Second)
	c.Span, c.Clocks = 3*time.Minute, 0
	if seed%2 == 0 {
		c.FaultEvery = 0
	}
	return c
}

// beginSlowCommits adds a job that is due so often that several of its runs are being moved at once.
func (w *world) beginSlowCommits() {
	const name = "frequent"
	frequent := job.Job{
		Name: name, Cluster: w.clusters()[0], Schedule: "* * * * * *", Seconds: true,
		CatchUp: job.CatchUp{Policy: job.CatchUpAll, Window: time.Hour},
		Action:  job.Action{Command: []string{"true"}},
	}
	w.users.jobs[name] = frequent.WithDefaults()
	w.users.apply(name)
	w.recordFault("slow commits", w.cfg.Span+longestStall)
}

// mayStall calls do at once. In a world with slow commits, it delays that share of the calls.
func (t *transactional) mayStall(request string, share float64, do func()) {
	w := t.w
	if w.recallStall > 0 && share == often && t.timeout != claimTimeout {
		w.after(w.recallStall, do)
		return
	}
	slow := w.cfg.SlowCommits && w.now < w.cfg.Span
	if !slow || !w.chance(share) {
		do()
		return
	}
	stall := w.upTo(longestStall)
	w.trace("fault", "", "", "a %s of %s stalls for %s", request, t.name, stall)
	w.after(stall, do)
}

// stallShare returns how likely it is that the write of these batches stalls.
func (t *transactional) stallShare(batches []batchOf) float64 {
	claims := t.timeout == claimTimeout
	recalls := slices.ContainsFunc(batches, func(b batchOf) bool { return b.p.topic == "control" })
	if claims || recalls {
		return often
	}
	return rarely
}
