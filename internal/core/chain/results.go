package chain

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// State is how a run, a due time or a chain stands.
type State string

// The states. A blocked run waits until somebody acts, and a lost one was skipped because of a need.
// One that is not needed was skipped by design, such as a failure handler after a success.
const (
	unknown   State = ""
	Waiting   State = "waiting"
	Running   State = "running"
	Paused    State = "paused"
	Blocked   State = "blocked"
	Succeeded State = "succeeded"
	Failed    State = "failed"
	Lost      State = "lost"
	Skipped   State = "skipped"
	NotNeeded State = "not_needed"
	Cancelled State = "cancelled"
)

func (s State) in(states ...State) bool { return slices.Contains(states, s) }

// obstacle returns the need that holds r up or for which it was skipped, or a zero value.
func obstacle(r *ledger.Run) (need run.NeedStatus) {
	if r == nil {
		return need
	}
	unmet := r.Unmet()
	if i := slices.IndexFunc(unmet, func(n run.NeedStatus) bool { return r.Ended() || n.Blocked || n.Failure != nil }); i >= 0 {
		return unmet[i]
	}
	return need
}

// causeOfSkip is for a run that was skipped because a dependency was. It returns why that dependency was
// skipped, or "" if r is nil.
//
// Looking at the unmet dependencies is not enough. With on: always, a skipped dependency counts as met,
// and the run is still skipped if both have missed the due time. So the name in the run's reason decides.
func causeOfSkip(r *ledger.Run) string {
	if r == nil {
		return ""
	}
	need := obstacle(r)
	for _, n := range r.Needs {
		if r.Reason == run.Detailed(run.ReasonUpstreamSkipped, n.Job) {
			need = n
		}
	}
	return cmp.Or(need.Cause, need.Reason)
}

func stateOf(r *ledger.Run) State {
	need, reason := obstacle(r), run.BareReason(r.Reason)
	switch {
	case r.State == run.StateSucceeded || r.Marked != nil:
		return Succeeded
	case r.AwaitsNeeds() && need.Job != "":
		return Blocked
	case !r.Ended() && len(r.Attempts) == 0:
		return Waiting
	case !r.Ended():
		return Running
	case r.State == run.StateCancelled || reason == run.ReasonCancelled:
		return Cancelled
	case r.State != run.StateSkipped:
		return Failed
	case run.LostToNeeds(r.Reason, &need), reason == run.ReasonUpstreamSkipped && need.Failure != nil: // as release 0.3 says it
		return Lost
	case reason == run.ReasonUpstreamSucceeded, reason == run.ReasonUpstreamNotDue,
		reason == run.ReasonUpstreamSkipped && cmp.Or(need.Cause, need.Reason) == run.ReasonUpstreamSucceeded:
		return NotNeeded
	}
	return Skipped
}

// result is what has become of a due time. run is the run that says what is left to do, if there is one.
type result struct {
	state   State
	run     *ledger.Run
	outputs map[string]string
	reason  string // why it was skipped or cancelled, without the detail
	chained bool   // others wait for the backfill of its run: in a chain, or with depends_on_past
	// told is the result that the dependants are told, if another run or a series of skips gives that.
	told *result
}

// changesNothing reports whether r is a repetition outside of a chain that was skipped or cancelled.
func (r result) changesNothing() bool {
	return r.state.in(Skipped, NotNeeded, Cancelled) && r.run.Trigger.Manual() && !r.chained
}

// dropped reports whether the job itself has left the due time out, although neither its file nor a person
// decided against that one: it was paused, too late, full or down.
func (r result) dropped() bool {
	decided := []string{
		"", run.ReasonOverlap, run.ReasonReplaced, run.ReasonEdited, run.ReasonDeleted, run.ReasonCancelled, run.ReasonDiscarded,
		run.ReasonUpstreamSkipped, run.ReasonUpstreamSucceeded, run.ReasonUpstreamNotDue,
	}
	excluded := run.Reason(r.reason).Is(run.ReasonCalendar, run.ReasonBlackout)
	return r.state.in(Skipped, Cancelled) && !slices.Contains(decided, r.reason) && !excluded && !endsUnknown(r.reason)
}

func resultOfSpan(span *ledger.Skip) result {
	r := result{state: Skipped, reason: run.BareReason(span.Reason)}
	if r.reason == run.ReasonUpstreamSkipped {
		r.state = Lost
	}
	return r
}

// results are those of one job.
type results struct {
	byDue map[time.Time]result
	spans []*ledger.Skip // in the order of their beginnings and their ends
	first time.Time      // the earliest due time of these
	// recorded are the due times of its scheduled runs and the ends of its spans, in order.
	recorded []time.Time
	// coming are the due times that backfills and requeues have yet to begin.
	coming []run.Range
	// others are the runs that decide no due time.
	others []*ledger.Run
	// strays are the times, in order, at which a schedule or a backfill has run the job although they are no due times.
	strays []time.Time
	// predecessor says whether each due time of a deleted job of the same name has run, and predecessorRan is the last that has.
	predecessor    map[time.Time]bool
	predecessorRan time.Time
}

// notePredecessor notes a run of a deleted job of the same name.
func (rs *results) notePredecessor(r *ledger.Run) {
	if r.Trigger == run.TriggerManual {
		return
	}
	due, ran := r.Due.UTC(), stateOf(r).in(Succeeded, Running)
	rs.predecessor[due] = rs.predecessor[due] || ran
	if ran {
		rs.predecessorRan = instant.Latest(rs.predecessorRan, due)
	}
}

// spanAt returns the series of skips that has a due time, or nil.
func (rs *results) spanAt(due time.Time) *ledger.Skip {
	i, _ := slices.BinarySearchFunc(rs.spans, due, func(s *ledger.Skip, due time.Time) int { return s.Through.Compare(due) })
	if i < len(rs.spans) && !due.Before(rs.spans[i].Due) {
		return rs.spans[i]
	}
	return nil
}

func (f *Facts) resultsOf(name string) *results {
	if rs := f.results[name]; rs != nil {
		return rs
	}
	rs := &results{byDue: map[time.Time]result{}, predecessor: map[time.Time]bool{}, first: f.Now, coming: f.coming(name)}
	f.results[name] = rs
	runs := map[time.Time][]result{}
	for _, e := range f.Ledger.Entries(name, time.Time{}, f.Now) { // those of one due time are in the order of the log
		if e.Skip != nil && f.HiddenSkip != nil && f.HiddenSkip(e.Skip) {
			continue
		}
		if e.Run != nil && !e.Run.BelongsTo(f.States[name].Created) {
			rs.notePredecessor(e.Run)
			continue
		}
		if e.Run == nil || e.Run.Trigger != run.TriggerManual {
			rs.first = instant.Earliest(rs.first, e.Due)
		}
		if e.Skip != nil {
			if n := len(rs.spans); n == 0 || e.Skip.Through.After(rs.spans[n-1].Through) {
				rs.spans = append(rs.spans, e.Skip)
			}
			rs.recorded = append(rs.recorded, f.endsOf(e.Skip)...)
			continue
		}
		if f.wasDue(e.Run) {
			rs.recorded = append(rs.recorded, e.Due.UTC())
		}
		if f.HiddenRun != nil && !stateOf(e.Run).in(Succeeded, Running, Waiting, NotNeeded) && f.HiddenRun(e.Run.ID) {
			continue
		}
		if f.originOf(name, e.Run.Trigger, e.Run.Backfill, e.Run.OtherParams).OtherParams {
			rs.others = append(rs.others, e.Run)
			continue
		}
		if f.isStray(e.Run) {
			rs.strays = append(rs.strays, e.Due.UTC())
		}
		chained := f.courses[e.Run.ID].role == needs.Replaces
		runs[e.Due.UTC()] = append(runs[e.Due.UTC()], result{stateOf(e.Run), e.Run, e.Run.Outputs(), run.BareReason(e.Run.Reason), chained, nil})
	}
	slices.SortFunc(rs.recorded, time.Time.Compare)
	for due, all := range runs {
		told := f.deciding(all)
		if span := rs.spanAt(due); told == nil && span != nil {
			told = new(resultOfSpan(span))
		}
		rs.byDue[due] = leftToDo(all, told)
	}
	return rs
}

// leftToDo returns the run that a repair goes by. That is the deciding one if it has succeeded or is unfinished.
// Otherwise a repetition may be under way, or have been cancelled, which leaves the failure before it to repair.
func leftToDo(runs []result, told *result) (r result) {
	hasDecidingRun := told != nil && told.run != nil
	if hasDecidingRun && (told.state == Succeeded || !told.run.Ended()) {
		return *told
	}
	for _, next := range runs {
		notNeededAfterAll := next.state == NotNeeded && !next.chained && r.state.in(Failed, Skipped)
		saysNothing := next.state.in(Skipped, Cancelled) || notNeededAfterAll
		if r.state.in(unknown, Succeeded) || r.run.Ended() && !saysNothing {
			r = next
		}
	}
	switch {
	case told == nil, told.run == r.run:
		return r
	case r.state == Succeeded: // a chain has taken it back
		return *told
	}
	r.told = told
	return r
}

// counts reports whether the runs of a backfill give the results of their due times.
func (f *Facts) counts(name string, c *run.Chain, params map[string]string) bool {
	j := f.Graph.Job(name)
	return c != nil || j == nil || j.Params.AreDefaults(params)
}

func (f *Facts) coming(name string) (all []run.Range) {
	for _, b := range f.States[name].Backfills {
		p := &b.Progress
		repairPaused := p.Phase == run.PhasePaused && p.OnlyMissed && p.Chain != nil
		if (p.Phase == run.PhaseRunning || repairPaused) && f.counts(name, p.Chain, p.Params) {
			all = append(all, b.Remaining()...)
		}
	}
	for _, r := range f.pending(name) {
		switch {
		case r.Type == run.RequestRequeue:
			all = append(all, run.Range{From: r.Due, To: r.Due})
		case r.Type == run.RequestBackfill && f.counts(name, r.Chain, r.Params):
			all = append(all, rangesOf(&r)...)
		}
	}
	return all
}

func rangesOf(r *run.Request) []run.Range {
	if len(r.Ranges) > 0 {
		return r.Ranges
	}
	return []run.Range{{From: r.From, To: r.To}}
}

func within(ranges []run.Range, at time.Time) bool {
	return slices.ContainsFunc(ranges, func(r run.Range) bool { return r.Contains(at) })
}

// resultOf returns the result of a due time according to the ledger, or else to the job's state.
func (f *Facts) resultOf(name string, due time.Time) result {
	rs, st := f.resultsOf(name), f.States[name]
	r, known := rs.byDue[due]
	switch {
	case r.state != Succeeded && within(rs.coming, due):
		return result{state: Running}
	case known && !r.changesNothing():
		return r
	}
	if span := rs.spanAt(due); span != nil {
		return resultOfSpan(span)
	}
	if known {
		return r
	}
	if st.Links != nil {
		if e := st.Links.Results.Find(due); e != nil {
			states := map[run.Result]State{
				run.ResultSucceeded: Succeeded, run.ResultExpired: Succeeded, run.ResultFailed: Failed, run.ResultSkipped: Skipped, run.ResultPending: Running,
			}
			return result{state: states[e.Result], outputs: e.Outputs, reason: e.Reason}
		}
	}
	return result{}
}
