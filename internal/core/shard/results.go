package shard

import (
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// The result of a due time is that of its scheduled run, or of the run of a chain that has taken its
// place. Other runs for the due time (a requeue, a replay, a backfill) and mark-succeeded can only
// repair it: their success counts, and their failure if it had no success.

// ChainedRun is a run that was requested as part of a chain.
type ChainedRun struct {
	Entry needs.Entry `json:"entry"`
	// Needs are the upstream jobs that take part in the chain.
	Needs []string `json:"needs,omitempty"`
}

// MaxChained bounds the chained runs that a job remembers.
const MaxChained = 10

// chain remembers that a requested run is part of a chain.
func (s *Shard) chain(j *shardJob, d Deferred, c *run.Chain, now time.Time) {
	s.openLinks(j, now)
	l := j.st.Links
	entry := needs.Entry{Due: d.Due, Result: run.ResultPending, Run: d.ID, Chain: c.ID, At: now.UTC()}
	l.Chained = append(l.Chained[max(0, len(l.Chained)-MaxChained+1):], ChainedRun{entry, c.Needs})
}

// chained returns the chained run that was requested at an instant, or nil.
func (l *Links) chained(due time.Time) *ChainedRun {
	for i := range slices.Backward(l.Chained) {
		if l.Chained[i].Entry.Due.Equal(due) {
			return &l.Chained[i]
		}
	}
	return nil
}

// entryOf returns the pending entry of a run, or nil if its end does not count by itself.
func (l *Links) entryOf(id run.ID, due time.Time) *needs.Entry {
	for i := range l.Chained {
		if e := &l.Chained[i].Entry; e.Run == id && e.Result == run.ResultPending {
			return e
		}
	}
	if e := l.Results.Find(due); e != nil && e.Run == id && e.Result == run.ResultPending {
		return e
	}
	return nil
}

// holdUp records which failure a pending run waits for, or with nil that there is none.
func (l *Links) holdUp(id run.ID, due time.Time, failure *run.Failure) {
	if e := l.entryOf(id, due); e != nil {
		e.Failure = failure
	}
}

// track records that the result of a due time is pending, if d is the run that decides it.
func (j *shardJob) track(d *Deferred, now time.Time) {
	l, entry := j.st.Links, needs.Entry{Due: d.Due.UTC(), Result: run.ResultPending, Run: d.ID, At: now.UTC()}
	if b := j.st.backfill(d.Backfill); b != nil && b.Progress.Chain != nil {
		entry.Chain = b.Progress.Chain.ID
		l.Results = l.Results.Replace(entry, j.dueTimes(), j.st.Through)
	} else if !d.Trigger.Manual() {
		j.putResult(entry)
	}
}

func (j *shardJob) putResult(e needs.Entry) {
	j.st.Links.Results = j.st.Links.Results.Put(e, j.dueTimes(), j.st.Through)
}

// noteRescheduled records that the schedule of j has replaced old at an instant, if they differ.
func (j *shardJob) noteRescheduled(old *schedule.Schedule, at time.Time) {
	if len(j.st.Recent)+len(j.st.Active)+len(j.st.Deferred) > 0 && job.TimingOf(old) != job.TimingOf(j.sched) {
		j.st.Rescheduled = at.UTC()
	}
}

// seedResults records what the state of j still says about its due times. A due time that it lacks
// remains unknown. Runs of an earlier schedule are left out: a later due time of that schedule may
// have been skipped, and their result would be taken for its.
func (j *shardJob) seedResults(now time.Time) {
	var entries []needs.Entry
	add := func(id run.ID, due time.Time, state run.State, at time.Time) {
		if due.After(j.st.Rescheduled) && (id == run.NewID(j.name, due, "") || state == run.StateSucceeded && j.schedules(due)) {
			entries = append(entries, j.entryFor(&run.Event{Run: id, Due: due, At: at}, state))
		}
	}
	for _, d := range j.st.Deferred {
		add(d.ID, d.Due, run.StateWaiting, now)
	}
	for i := range j.st.Active {
		add(j.st.Active[i].ID, j.st.Active[i].Due, run.StateWaiting, now)
	}
	for _, r := range j.st.Recent {
		add(r.ID, r.Due, r.State, r.EndedAt)
	}
	slices.SortStableFunc(entries, func(a, b needs.Entry) int { return a.Due.Compare(b.Due) })
	for _, e := range entries {
		if old := j.st.Links.Results.Find(e.Due); old == nil || !old.Succeeded() {
			j.putResult(e)
		}
	}
}

// entryFor returns the entry for a run in a state, with what ev says about it.
func (j *shardJob) entryFor(ev *run.Event, state run.State) needs.Entry {
	e := needs.Entry{Due: ev.Due.UTC(), Through: ev.Through.UTC(), Result: run.ResultPending, Run: ev.Run, At: ev.At.UTC()}
	switch state {
	case run.StateSucceeded:
		if e.Result = run.ResultSucceeded; ev.Outcome != nil {
			e.Outputs = j.declaredOutputs(ev.Outcome.Outputs)
		}
	case run.StateDead, run.StateFailed, run.StateTimedOut, run.StateLost:
		notified := j.watched() && ev.Backfill == "" && (j.notifiesOn(job.WhenFailed) || j.notifiesOn(job.WhenFailing))
		e.Result, e.Failure = run.ResultFailed, &run.Failure{Job: j.name, Run: ev.Run, Due: e.Due, At: e.At, Notified: notified}
	case run.StateSkipped, run.StateCancelled:
		if e.Result, e.Reason = run.ResultSkipped, run.BareReason(ev.Reason); excluded(ev.Reason) {
			e.Result, e.Reason = run.ResultNotDue, ""
		}
		if ev.Need != nil {
			e.Failure = passedOn(ev.Need.Failure, j.name)
		}
	case run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting:
	}
	return e
}

// declaredOutputs returns those of a run's outputs that its job declares. A deleted job keeps
// all of them, because it may be created again.
func (j *shardJob) declaredOutputs(all map[string]string) (outputs map[string]string) {
	for name, value := range all {
		if j.def == nil || slices.Contains(j.def.Outputs, name) {
			if outputs == nil {
				outputs = map[string]string{}
			}
			outputs[name] = value
		}
	}
	return outputs
}

// excluded reports whether a due time that is skipped for this reason does not count as one.
func excluded(reason string) bool {
	return strings.HasPrefix(reason, job.ReasonCalendar) || strings.HasPrefix(reason, job.ReasonBlackout) ||
		run.BareReason(reason) == run.ReasonUpstreamNotDue
}

// record updates the results of j with an event of this Step, or with a report of success.
func (s *Shard) record(j *shardJob, ev *run.Event, now time.Time) {
	s.write(j)
	if p := ev.Progress; p != nil && p.Chain != nil && (p.Phase == run.PhaseDone || p.Phase == run.PhaseCancelled) {
		for _, upstream := range p.Chain.Needs {
			s.signal(j, upstream, run.Signal{Kind: run.SignalChainDone, Chain: p.Chain.ID}, now)
		}
	}
	state, ended := ev.Final()
	if ev.Type == run.EventSkipped || ev.Type == run.EventMarked {
		state, ended = ev.State, true
	}
	if !ended {
		return
	}
	l, entry := j.st.Links, j.entryFor(ev, state)
	entry.At = now.UTC()
	pending := l.entryOf(ev.Run, ev.Due)
	switch {
	case ev.Reason == run.ReasonEdited && l.waiting(ev.Run) != nil: // it begins again, with needs
	case pending != nil && ev.Reason == run.ReasonEdited && !ev.Trigger.Manual() && !j.schedules(ev.Due):
		l.Results = slices.DeleteFunc(l.Results, func(e needs.Entry) bool { return e.Run == ev.Run })
	case pending != nil:
		entry.Chain = pending.Chain
		*pending = entry
	case ev.Type == run.EventSkipped && ev.Run == "" && ev.Count == 0: // the schedule of the period is not known
		j.putResult(needs.Entry{Due: entry.Due, Result: run.ResultUnknown, At: entry.At})
	case ev.Type == run.EventSkipped && ev.Trigger == "":
		j.putResult(entry) // due times that never became a run
	case entry.Result == run.ResultSucceeded, entry.Result == run.ResultFailed:
		j.repair(entry)
	}
}

// repair records the end of a run that repeats a due time.
func (j *shardJob) repair(entry needs.Entry) {
	overrules := func(old *needs.Entry) bool {
		entry.Chain = old.Chain
		return entry.Succeeded() || !old.Succeeded() && old.Result != run.ResultPending
	}
	if c := j.st.Links.chained(entry.Due); c != nil {
		if overrules(&c.Entry) {
			c.Entry = entry
		}
		return
	}
	old := j.st.Links.Results.Find(entry.Due)
	isDue := old != nil && old.Due.Equal(entry.Due) || j.schedules(entry.Due) && !entry.Due.After(j.st.Through)
	if isDue && (old == nil || overrules(old)) {
		j.putResult(entry)
	}
}

// forgetFuture makes the results of a deleted job unknown from now on.
func (j *shardJob) forgetFuture(now time.Time) {
	if l := j.st.Links; l != nil {
		l.Results = slices.DeleteFunc(l.Results, func(e needs.Entry) bool { return e.Due.After(now) })
		l.Results = append(l.Results, needs.Entry{Due: now.Add(1).UTC(), Result: run.ResultUnknown, At: now.UTC()})
	}
}

// markSucceeded lets a run that has ended without success count as a success.
func (s *Shard) markSucceeded(j *shardJob, r run.Request, now time.Time) {
	unfinished := j.st.find(r.Run) != nil || j.st.Links.waiting(r.Run) != nil ||
		slices.ContainsFunc(j.st.Deferred, func(d Deferred) bool { return d.ID == r.Run })
	if r.Run == "" || r.Due.IsZero() || unfinished {
		s.refuseRequest(r, run.ReasonInvalidRequest, now)
		return
	}
	for i := range j.st.Recent {
		if j.st.Recent[i].ID == r.Run {
			j.st.Recent[i].State, j.st.Recent[i].Took = run.StateSucceeded, 0
		}
	}
	ev := run.Event{
		Type: run.EventMarked, Job: j.name, Run: r.Run, Cluster: j.def.Cluster, Due: r.Due.UTC(), State: run.StateSucceeded, AskedBy: r.By,
	}
	if outputs := j.declaredOutputs(r.Outputs); outputs != nil {
		ev.Outcome = &run.Outcome{State: run.StateSucceeded, ExitCode: run.NoExitCode, Outputs: outputs}
	}
	s.event(ev, now)
}
