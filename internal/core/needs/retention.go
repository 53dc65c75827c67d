package needs

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Limits bound what a job keeps about needs. Only tests use others than DefaultLimits.
type Limits struct {
	// Waiting bounds the runs of a job that wait, and separately the blocked runs of its backfills.
	Waiting int
	// Queries bounds the open queries of all dependants. Those beyond it must be repeated.
	Queries int
	// Chains bounds the chained runs that are still needed. A further one is refused.
	Chains int
	// Results, Outputs and EndedChains say how many are kept although nobody is known to need them.
	Results, Outputs, EndedChains int
}

// DefaultLimits returns the limits of every installation.
func DefaultLimits() Limits {
	return Limits{Waiting: 100, Queries: 1000, Chains: 100, Results: 200, Outputs: 100, EndedChains: 10}
}

const (
	// spareOutputBytes bounds the outputs that nobody is known to need.
	spareOutputBytes = 96 << 10
	// maxBytes bounds the ended results, needed or not, because a job's state is one record. A run
	// that needs a result beyond it is blocked, and a repair takes the result from the ledger.
	maxBytes = 320 << 10
	// entryBytes and failureBytes are about what an entry and its failure take of that.
	entryBytes, failureBytes = 160, 240
	// MaxEnded is the most entries that fit.
	MaxEnded = maxBytes / entryBytes
)

// demand says what is still needed of an entry.
type demand uint8

const (
	unneeded demand = iota
	needsResult
	needsOutputs
)

// Compact forgets what is beyond the limits and not needed, beginning with what was recorded first.
func (u *Upstream) Compact(limits Limits, now time.Time) {
	u.compactChained(limits, now)
	u.Results = u.Results.join(now)
	demands := u.demands(now)
	var results, outputs, bytes int
	for _, i := range u.Results.newestFirst() {
		e := &u.Results[i]
		if len(e.Outputs) > 0 {
			outputs, bytes = outputs+1, bytes+e.outputBytes()
			if demands[i] < needsOutputs && (outputs > limits.Outputs || bytes > spareOutputBytes) {
				e.forgetOutputs()
			}
		}
		if results++; demands[i] == unneeded && results > limits.Results {
			e.forget()
		}
	}
	u.Results = u.Results.join(now).fit(now)
}

func (u *Upstream) compactChained(limits Limits, now time.Time) {
	over := len(u.Chained) - limits.EndedChains
	u.Chained = slices.DeleteFunc(u.Chained, func(c ChainedRun) bool {
		if over--; over < 0 || u.needsChained(&c, now) {
			return false
		}
		u.NoteChain(Chain{ID: c.Entry.Chain, At: now.UTC()})
		return true
	})
}

// demands returns what is needed of each entry: by a run that is requested now, by the open queries,
// and by those that schedules and chains will send.
func (u *Upstream) demands(now time.Time) []demand {
	r := u.Results
	all := make([]demand, len(r))
	need := func(d demand, from, to time.Time, chain string) {
		end := min(max(r.index(to), r.lastStandIn(r.counting(to)))+1, len(r))
		for i := r.surelyDue(from); i < end; i++ {
			if chain == "" || r[i].Chain == chain {
				all[i] = max(all[i], d)
			}
		}
	}
	need(needsOutputs, now, now, "")
	for i := range u.Dependants {
		d := &u.Dependants[i]
		if !d.Wants.From.IsZero() {
			need(needsResult, d.Wants.From.Add(-1), now, "")
			need(needsOutputs, d.Wants.To, now, "")
		}
		for k := range d.Queries {
			q := &d.Queries[k]
			need(needsResult, cmp.Or(q.After, q.Due.Add(-1)), q.Due, "")
			need(needsOutputs, q.Due, q.Due, "")
		}
		for _, c := range d.Chains {
			need(needsOutputs, c.Due, now, c.Chain)
		}
	}
	return all
}

// lastStandIn is like firstStandIn, but also passes over pending entries, which may yet be superseded.
func (r Results) lastStandIn(i int) int {
	for i = r.firstStandIn(i); i < len(r) && r[i].Result == run.ResultPending; {
		i = r.firstStandIn(i + 1)
	}
	return i
}

// surelyDue is like counting, but also passes over pending entries. After an edit of a calendar, the due time of
// a follower may turn out not to count, and then the one before it does.
func (r Results) surelyDue(t time.Time) int {
	i := r.counting(t)
	for i > 0 && r[i].Result == run.ResultPending {
		i = min(r.counting(r[i].Due.Add(-1)), i-1) // a damaged state may be out of order
	}
	return i
}

// want keeps what a query is about, although the query itself is not kept.
func (d *Dependant) want(q *run.Query) {
	earliest := func(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{cmp.Or(a, b), b}, time.Time.Compare) }
	d.Wants = run.Range{From: earliest(d.Wants.From, cmp.Or(q.After, q.Due)), To: earliest(d.Wants.To, q.Due)}
}

// fit returns r within maxBytes. It gives up outputs first, then failures, for which dependants
// wait just as for unknown results, and then the rest. The newest due time stays.
func (r Results) fit(now time.Time) Results {
	forgetFailure := func(e *Entry) {
		if e.Result == run.ResultFailed {
			e.forget()
		}
	}
	for _, giveUp := range []func(*Entry){(*Entry).forgetOutputs, forgetFailure, (*Entry).forget} {
		over := r.bytes() - maxBytes
		if over <= 0 {
			break
		}
		for i := range r.counting(now) {
			if e := &r[i]; over > 0 && e.Result != run.ResultPending {
				over -= e.bytes()
				giveUp(e)
				if i == 0 || !joinable(&r[i-1], e) {
					over += e.bytes()
				}
			}
		}
		r = r.join(now)
	}
	return r
}

func (r Results) bytes() (n int) {
	for i := range r {
		n += r[i].bytes()
	}
	return n
}

// bytes returns what e takes of maxBytes. The unfinished runs bound the pending entries.
func (e *Entry) bytes() int {
	switch {
	case e.Result == run.ResultPending:
		return 0
	case e.Failure != nil:
		return entryBytes + failureBytes + e.outputBytes()
	}
	return entryBytes + e.outputBytes()
}

func (e *Entry) outputBytes() (n int) {
	for name, value := range e.Outputs {
		n += len(name) + len(value)
	}
	return n
}

// forget makes the result unknown. It keeps the last due time, which a new schedule could not tell.
func (e *Entry) forget() {
	forgotten := Entry{Due: e.Due, Result: run.ResultUnknown, At: e.At}
	if e.Result != run.ResultNotDue {
		forgotten.Through = e.last()
	}
	*e = forgotten
}

func (e *Entry) forgetOutputs() {
	if len(e.Outputs) > 0 && e.Result == run.ResultSucceeded {
		e.Result = run.ResultExpired
	}
	e.Outputs = nil
}

// newestFirst returns the positions of the ended entries, by the time at which they were recorded.
func (r Results) newestFirst() []int {
	ended := make([]int, 0, len(r))
	for i := range slices.Backward(r) {
		if r[i].Result != run.ResultPending && r[i].Result != run.ResultUnknown {
			ended = append(ended, i)
		}
	}
	slices.SortStableFunc(ended, func(a, b int) int { return r[b].At.Compare(r[a].At) })
	return ended
}
