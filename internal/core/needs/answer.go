package needs

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/v2"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Job is what answers depend on besides the results.
type Job struct {
	Name    string
	Times   past.DueTimes
	Outputs []string
	// Unable is the result of all due times while the job has no definition or no timing, or "".
	Unable run.Result
	// Undecided is the first due time of which the job does not know yet whether it counts, or zero.
	Undecided time.Time
	// Next has the due time that the backfill of each chain begins next.
	Next map[string]time.Time
	// Repairs reports whether a due time of the period is being run again.
	Repairs func(run.Range) bool
	// Repetition returns the pending entry of a run that repeats a due time of the period, or that a backfill
	// has yet to begin. It returns nil if there is none.
	Repetition func(run.Range) *Entry
	// RepeatsPast reports whether the job has depends_on_past, and a chain has an earlier run of it that is not blocked.
	RepeatsPast func(chain string, before time.Time) bool
	// ExpectedEnd returns when a run will probably end, or zero.
	ExpectedEnd func(run.ID) run.Estimate
	// Excused returns run.Answer.Excused for an unfinished run. It may be nil.
	Excused func(run.ID) int
	// ToRecompute returns the first due time of the period that the backfill of a chain has yet to begin, or zero.
	ToRecompute func(run.Range) time.Time
	// Recomputed returns run.Answer.Recomputed for a run that waits for a pending entry. It may be nil.
	Recomputed func(*Entry) int
}

// Answer sends the answers that have changed, and forgets the queries that need no more. It reports
// whether u has changed.
func (u *Upstream) Answer(j *Job, limits Limits, now time.Time, send func(*Dependant, *run.Answer)) (changed bool) {
	open := 0
	for i := range u.Dependants {
		d := &u.Dependants[i]
		kept := d.Queries[:0]
		for _, q := range d.Queries {
			before := q
			q.Early = now.Before(q.Due)
			keep := now.Before(q.Until) && u.answer(j, d, &q, open < limits.Queries, send)
			if keep {
				kept, open = append(kept, q), open+1
			}
			if !now.Before(q.Until) {
				d.want(&q.Query) // after an outage, the dependant asks again
			}
			changed = changed || !keep || q != before
		}
		d.Queries = kept
	}
	return changed
}

// answer sends the answer to q if it has changed, and reports whether q stays open.
func (u *Upstream) answer(j *Job, d *Dependant, q *OpenQuery, room bool, send func(*Dependant, *run.Answer)) bool {
	entry, verdict, known := u.evaluate(j, d.Need, q)
	if !known && room {
		return true
	}
	a := j.answerWith(entry, verdict, d.Need.Result(), &q.Query)
	waits := a.Status.Verdict == run.VerdictWait
	if a.Retry = waits && !room; a.Retry {
		d.want(&q.Query)
	}
	if c := u.findChained(func(e *Entry) bool { return e.Chain == q.Chain }); c != nil && !waits {
		c.Owed = max(c.Owed-1, 0)
	}
	if sum := Digest(a); sum != q.Answer {
		q.Answer = sum
		send(d, a)
	}
	return waits && room
}

// evaluate returns the entry that decides a query, and the verdict. known is false for the moment
// in which the job has yet to decide its own due times up to that of the query.
func (u *Upstream) evaluate(j *Job, need job.Need, q *OpenQuery) (entry Entry, verdict run.Verdict, known bool) {
	if j.Unable == run.ResultNoJob {
		return Entry{Result: j.Unable}, run.VerdictWait, true
	}
	if q.Chain != "" {
		if entry, verdict, decided := u.evaluateChain(j, need.Result(), &q.Query); decided {
			return entry, verdict, true
		}
	}
	switch {
	case j.Unable != "":
		return Entry{Result: j.Unable}, run.VerdictWait, true
	case !q.Previous && (q.Early || !j.Undecided.IsZero() && !j.Undecided.After(q.Due)):
		return Entry{Result: run.ResultPending}, run.VerdictWait, false
	}
	if blocked := u.aboutToBeReleased(j, need, &q.Query); blocked != nil {
		return *blocked, run.VerdictWait, true
	}
	entry, verdict = u.Results.Evaluate(need, &q.Query, j.Times)
	takesOldSuccess := q.Chain == "" && verdict == run.VerdictMet && entry.Succeeded()
	if takesOldSuccess {
		if due := j.toRecompute(&entry, &q.Query); !due.IsZero() {
			return Entry{Due: due, Result: run.ResultPending}, run.VerdictWait, true
		}
	}
	if !q.Repeat {
		return entry, verdict, true
	}
	on, skipped := need.Result(), entry.Result == run.ResultSkipped
	wantsItToRun := on == job.OnSuccess || on == job.OnAlways
	endsBySkip := skipped && wantsItToRun && verdict != run.VerdictWait
	blockedByFailure := entry.Result == run.ResultFailed && on == job.OnSuccess && !q.Previous
	if endsBySkip || blockedByFailure {
		if again := j.Repetition(j.neededOf(&entry, &q.Query)); again != nil {
			return *again, run.VerdictWait, true
		}
	}
	lostEarlier := skipped && entry.Failure != nil && (q.Chain == "" || entry.Chain != q.Chain)
	if lostEarlier && on == job.OnSuccess {
		verdict = run.VerdictWait // the request that repeats it may arrive later
	}
	return entry, verdict, true
}

// aboutToBeReleased returns the entry of a blocked run that the teardown of a chain must still wait for, or nil.
// With depends_on_past, news of a repair reaches one later run per step, so the teardown's query may overtake it.
func (u *Upstream) aboutToBeReleased(j *Job, need job.Need, q *run.Query) *Entry {
	ofChainedTeardown := q.Chain != "" && need.On == job.OnAlways
	if !ofChainedTeardown || !j.RepeatsPast(q.Chain, q.Due) {
		return nil
	}
	for _, e := range u.Results.window(need.Match, q, j.Times) {
		if e.Blockage.Depth > 0 {
			e.Blockage.Busy = true
			return &e
		}
	}
	return nil
}

// toRecompute returns a due time that q needs, and that a chain is about to repeat. It returns zero if there is none.
// A run that became due after the chain was planned is no part of it, and would keep a result from the old inputs.
func (j *Job) toRecompute(e *Entry, q *run.Query) time.Time {
	if len(j.Next) == 0 {
		return time.Time{}
	}
	needed := j.neededOf(e, q)
	if q.Previous {
		needed.From = j.Times.Previous(q.Due)
		needed.To = needed.From
	}
	if !q.After.IsZero() {
		needed.From = instant.Earliest(needed.From, q.After.Add(1))
	}
	return j.ToRecompute(needed)
}

// neededOf returns the due time that q needs, up to its stand-in if e is that of one.
func (j *Job) neededOf(e *Entry, q *run.Query) run.Range {
	needed := e.last()
	onlyFromRequest := needed.IsZero()
	if onlyFromRequest || needed.After(q.Due) {
		needed = j.Times.Previous(q.Due.Add(1))
	}
	return run.Range{From: needed, To: instant.Latest(needed, e.Due)}
}

// evaluateChain answers a query that names a chain, unless the results of due times do.
func (u *Upstream) evaluateChain(j *Job, on job.On, q *run.Query) (entry Entry, verdict run.Verdict, decided bool) {
	chain, requested := u.chain(q)
	next, running := j.Next[q.Chain]
	switch c := u.findChained(func(e *Entry) bool { return e.Chain == q.Chain }); {
	case c != nil && q.Repeat && on == job.OnSuccess && c.Entry.Result == run.ResultSkipped:
		return c.Entry, run.VerdictWait, true
	case c != nil:
		entry = c.Entry
	case !chain.Stopped.IsZero() && !chain.Stopped.After(q.Due):
		entry = Entry{Result: run.ResultSkipped, Reason: run.ReasonChainStopped}
	case q.From.IsZero() && (requested || q.Known):
		entry.Result = run.ResultUnknown
	case !requested && !running, running && !next.After(q.Due):
		entry.Result = run.ResultPending
	default:
		return entry, verdict, false
	}
	entry = entry.seenBy(on, q)
	return entry, Verdict(on, entry.Result), true
}

// Blocks reports whether an entry of a query's Window keeps the run from starting until somebody acts. The
// planner of chains asks this, so that it expects what the job will answer.
func (j *Job) Blocks(e Entry, need job.Need, q *run.Query) bool {
	on := need.Result()
	verdict := Verdict(on, e.Result)
	if need.Match == job.MatchAll || q.Previous {
		_, verdict = Results{e}.all(on)
	}
	return j.answerWith(e, verdict, on, q).Status.Blocked
}

// answerWith returns the answer to a query that e decides.
func (j *Job) answerWith(e Entry, verdict run.Verdict, on job.On, q *run.Query) *run.Answer {
	a := &run.Answer{Run: q.Run, Asked: new(q.Chain)}
	lacks := func(name string) bool { _, ok := e.Outputs[name]; return !ok }
	if verdict == run.VerdictMet && on == job.OnSuccess && !q.Previous && slices.ContainsFunc(j.Outputs, lacks) {
		if e.Outputs = nil; q.Known {
			a.Lacks = j.Outputs
		} else {
			e.Result, verdict = run.ResultExpired, run.VerdictWait
		}
	}
	a.Status = e.Status(j.Name, q.Due, verdict)
	withinSkips := e.Result == run.ResultSkipped && a.Status.Due.IsZero()
	if withinSkips && j.Times.IsEarlier(q.Due) { // a reader cannot find that due time in the job's current schedule
		a.Status.Due = j.Times.Previous(q.Due.Add(1))
	}
	if on != job.OnSuccess {
		a.Status.Failure = nil // it is no obstacle for this need
	}
	if verdict == run.VerdictWait {
		a.Blockage = j.blockageBy(&e, q)
		a.Excused = j.excuseOf(&e)
		a.Status.Blocked = a.Blockage.Depth > 0
		a.Recomputed = j.recomputed(&e, q)
		if expected := j.ExpectedEnd(e.Run); e.Result == run.ResultPending && expected.At.Sub(q.Due) >= time.Minute {
			a.Expected = expected
		}
		return a
	}
	if verdict == run.VerdictMet || on == job.OnAnyFailure {
		a.Outputs, a.Chain = e.Outputs, e.Chain
	}
	if q.Exact && (e.Result == run.ResultSkipped || e.Result == run.ResultNotDue) {
		a.Through = e.Through
	}
	a.Status.Blocked = on == job.OnSuccess && e.Result == run.ResultSkipped && !e.skippedByDesign(q.Exact)
	return a
}

// recomputed returns run.Answer.Recomputed for a run that waits for e.
func (j *Job) recomputed(e *Entry, q *run.Query) int {
	_, ownChainRuns := j.Next[q.Chain]
	switch {
	case e.Result != run.ResultPending || j.Recomputed == nil:
		return 0
	case e.Run == "" && ownChainRuns:
		return 1
	}
	return j.Recomputed(e)
}

// excuseOf returns run.Answer.Excused for a run that waits for e.
func (j *Job) excuseOf(e *Entry) int {
	switch {
	case run.Reason(cmp.Or(e.Cause, e.Reason)).Is(run.ReasonPaused, run.ReasonDrained, run.ReasonHeld):
		return 1
	case e.Result == run.ResultPending && j.Excused != nil:
		return j.Excused(e.Run)
	}
	return 0
}

// blockageBy returns how a run is blocked that waits for e.
func (j *Job) blockageBy(e *Entry, q *run.Query) run.Blockage {
	period := run.Range{From: e.Due, To: e.last()}
	if e.Result == run.ResultUnknown || e.Result == run.ResultNone {
		period.To = q.Due
	}
	needsOne := q.After.IsZero() && !q.Previous
	if e.Result == run.ResultExpired && needsOne { // a backfill of the other successes in e does not bring its outputs
		period = j.neededOf(e, q)
	}
	if q.Previous && period.To.Before(q.Due) { // of several due times, it needs only the last
		period.From = period.To
	}
	if q.Previous && !period.To.Before(q.Due) {
		period.To = q.Due.Add(-1)
	}
	switch {
	case e.Result != run.ResultPending && !j.Repairs(period):
		return run.Blockage{Depth: 1, Busy: q.Previous && j.repeatsBefore(q.Due)}
	case q.Previous:
		return e.Blockage
	case e.Blockage.Depth > 0 && e.Blockage.Depth < job.MaxFollowers:
		return run.Blockage{Depth: e.Blockage.Depth + 1, Busy: e.Blockage.Busy}
	}
	return run.Blockage{}
}

// repeatsBefore reports whether a chain has yet to begin a due time before this one.
func (j *Job) repeatsBefore(due time.Time) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(j.Next)), due.After)
}

// skippedByDesign reports whether the job files themselves say that nothing follows from e. A job that
// has the due times of another also leaves out those that the other's overlap policy does.
func (e *Entry) skippedByDesign(follower bool) bool {
	cause := cmp.Or(e.Cause, e.Reason)
	return cause == run.ReasonUpstreamSucceeded || follower && (cause == run.ReasonOverlap || cause == run.ReasonReplaced)
}

// Digest returns a short hash of a part of a record.
func Digest(v any) string {
	text, _ := json.Marshal(v, job.Canonical()) // an instant beyond the year 9999 only makes it less exact
	sum := sha256.Sum256(text)
	return base64.RawURLEncoding.EncodeToString(sum[:8])
}
