package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Jobs that need each other talk by signals. A signal is a record in the receiver's partition of
// events, also within one shard. It is written and read as part of a Step, so it counts once.
//
//	dependant                          upstream job
//	is defined    ── subscribe ──▶     lists it, and records its own results from now on
//	              ◀── timing ─────     if it has no schedule: now, and after each edit
//	is due        ── query ──────▶     evaluates the need (package needs)
//	waits         ◀── answer ─────     now, and whenever the answer changes
//	runs, or is skipped
//
// Replay knows nothing of this: a Step that changes Links writes the job's whole state.
// waiting.go has the dependant's side, and dependants.go and results.go the other.

// Links is the state of a job that has needs, outputs or dependants.
type Links struct {
	// Needs are those to which the job has subscribed. If Follows is set, it has the due times of
	// the first, and Timing is that job's schedule once it is known.
	Needs   []job.Need     `json:"needs,omitempty"`
	Follows bool           `json:"follows,omitzero"`
	Timing  *run.Inherited `json:"timing,omitzero"`
	// Waiting contains the runs whose needs are not met, oldest first.
	Waiting []Waiting `json:"waiting,omitempty"`
	// RetryAt is when the job repeats its subscriptions and queries, or zero.
	RetryAt time.Time `json:"retry_at,omitzero"`

	Dependants []Dependant   `json:"dependants,omitempty"`
	Results    needs.Results `json:"results,omitempty"`
	// Chained contains the last runs that were requested as part of a chain. They are no due times.
	Chained []ChainedRun `json:"chained,omitempty"`
}

const (
	// retryEvery is how often a job repeats signals that the receiver could not keep.
	retryEvery = time.Minute
	// MaxVia bounds how many jobs pass a timing, a failure or an estimate on.
	MaxVia = job.MaxFollowers
)

// clone copies the parts that later Steps change in place.
func (l *Links) clone() *Links {
	if l == nil {
		return nil
	}
	c := *l
	c.Waiting, c.Dependants = slices.Clone(l.Waiting), slices.Clone(l.Dependants)
	c.Results, c.Chained = slices.Clone(l.Results), slices.Clone(l.Chained)
	for i := range c.Waiting {
		c.Waiting[i].Unmet = slices.Clone(c.Waiting[i].Unmet)
	}
	for i := range c.Dependants {
		d := &c.Dependants[i]
		d.Queries, d.Chains = slices.Clone(d.Queries), slices.Clone(d.Chains)
	}
	return &c
}

// dropDuplicates keeps the first of the waiting runs with the same ID, which only a damaged record has.
func (l *Links) dropDuplicates() {
	if l == nil {
		return
	}
	seen := map[run.ID]bool{}
	l.Waiting = slices.DeleteFunc(l.Waiting, func(w Waiting) bool {
		duplicate := seen[w.ID]
		seen[w.ID] = true
		return duplicate
	})
}

// Resend makes the next owner repeat all subscriptions and queries, because signals may be lost.
func (l *Links) Resend() {
	if l != nil && len(l.Needs) > 0 {
		l.RetryAt = time.Unix(1, 0).UTC()
	}
}

// Reset ends all waiting and makes the results from now on unknown until the next due time, because
// records are lost.
func (l *Links) Reset(now time.Time) {
	if l == nil {
		return
	}
	l.Waiting, l.Chained = nil, nil
	l.Results = slices.DeleteFunc(l.Results, func(e needs.Entry) bool { return !e.Due.Before(now) })
	for i := range l.Results {
		if e := &l.Results[i]; e.Result == run.ResultPending {
			*e = needs.Entry{Due: e.Due, Result: run.ResultUnknown, At: now}
		}
	}
	if len(l.Results) > 0 { // later due times may have been decided and lost
		last := l.Results[len(l.Results)-1]
		l.Results = append(l.Results, needs.Entry{Due: latest(last.Due, last.Through).Add(time.Second), Result: run.ResultUnknown, At: now})
	}
	for i := range l.Dependants {
		l.Dependants[i].Queries, l.Dependants[i].Chains = nil, nil
	}
	l.Resend()
}

// dueTimes returns the due times that the job's calendars and blackouts leave.
func (j *shardJob) dueTimes() needs.DueTimes {
	return needs.DueTimes{Schedule: j.sched, Except: j.except}
}

// signal sends sig from j to another job.
func (s *Shard) signal(j *shardJob, to string, sig run.Signal, now time.Time) {
	sig.From = j.name
	s.out.Signals = append(s.out.Signals, run.Event{Type: run.EventSignal, Job: to, At: now.UTC(), By: s.cfg.By, Signal: &sig})
}

// receive handles a signal. One for a job that is set aside is dropped; the runs that wait for that
// job end by their timeout.
func (s *Shard) receive(in Reported, now time.Time) {
	s.read = max(s.read, in.Offset+1)
	sig, j := in.Event.Signal, s.job(in.Event.Job)
	if sig == nil || s.aside[in.Event.Job] != "" || j != nil && in.Offset < j.st.Read {
		return
	}
	if sig.Kind == run.SignalSubscribe || sig.Kind == run.SignalQuery {
		j = s.jobOrNew(in.Event.Job, now) // its definition may come later
		s.openLinks(j, now)
	}
	if j == nil || j.st.Links == nil {
		return
	}
	s.write(j)
	switch sig.Kind {
	case run.SignalSubscribe:
		s.subscribed(j, sig, now)
	case run.SignalUnsubscribe:
		j.st.Links.Dependants = slices.DeleteFunc(j.st.Links.Dependants, func(d Dependant) bool { return d.Job == sig.From })
	case run.SignalQuery:
		s.queried(j, sig, now)
	case run.SignalChainDone:
		j.st.Links.dependant(sig.From).reach(sig.Chain, now)
	case run.SignalAnswer:
		s.answered(j, sig, now)
	case run.SignalTiming:
		s.retime(j, sig, now)
	}
}

// urgent reports whether an input may release a run: a query, an answer that meets a need, or the
// end of an attempt of a job that others are waiting for.
func (s *Shard) urgent(in Input) bool {
	r, ok := in.(Reported)
	if sig := r.Event.Signal; sig != nil {
		return sig.Query != nil || sig.Answer != nil && sig.Answer.Status.Verdict == run.VerdictMet
	}
	if !ok || r.Event.Type != run.EventFinished {
		return false
	}
	j := s.jobs[r.Event.Job]
	return j != nil && j.st != nil && j.st.Links != nil &&
		slices.ContainsFunc(j.st.Links.Dependants, func(d Dependant) bool { return len(d.Queries) > 0 })
}

// declaresLinks reports whether the definition of j has needs or outputs.
func (j *shardJob) declaresLinks() bool {
	return j.def != nil && len(j.def.Needs)+len(j.def.Outputs) > 0
}

// openLinks gives j its Links if it has none, with the results that its state still has.
func (s *Shard) openLinks(j *shardJob, now time.Time) {
	if j.st.Links == nil {
		j.st.Links = &Links{}
		j.seedResults(now)
		s.write(j)
	}
}

// link brings the subscriptions of j and its waiting runs in line with its definition, or with
// the lack of one.
func (s *Shard) link(j *shardJob, now time.Time) {
	if j.declaresLinks() {
		s.openLinks(j, now)
	}
	l := j.st.Links
	if l == nil {
		return
	}
	var wanted []job.Need
	if j.def != nil {
		wanted = j.def.Needs
	}
	if slices.Equal(l.Needs, wanted) && l.Follows == j.follows() {
		return
	}
	s.write(j)
	for _, old := range l.Needs {
		if !slices.ContainsFunc(wanted, func(n job.Need) bool { return n.Job == old.Job }) {
			s.signal(j, old.Job, run.Signal{Kind: run.SignalUnsubscribe}, now)
		}
	}
	if !j.inherits() {
		l.Timing = nil
	}
	old := l.Needs
	l.Needs, l.Follows = wanted, j.follows()
	for i := range l.Waiting {
		l.Waiting[i].revise(old, wanted)
	}
	s.resend(j, now)
}

// resend sends the subscriptions of j, and the queries of its waiting runs.
func (s *Shard) resend(j *shardJob, now time.Time) {
	l := j.st.Links
	s.write(j)
	for _, need := range l.Needs {
		s.signal(j, need.Job, l.about(need, run.SignalSubscribe), now)
	}
	for i := range l.Waiting {
		s.query(j, &l.Waiting[i], now)
	}
	if l.RetryAt = (time.Time{}); l.Follows && l.Timing == nil {
		l.RetryAt = now.Add(retryEvery).UTC()
	}
}

// about returns a signal about a need.
func (l *Links) about(need job.Need, kind run.SignalKind) run.Signal {
	return run.Signal{Kind: kind, Need: need, Follows: l.Follows && need == l.Needs[0]}
}

// follows reports whether j has the due times of its first need.
func (j *shardJob) follows() bool { return j.def != nil && j.def.Follows() != "" }

// inherits reports whether the state of j has the timing of the job that its definition follows.
func (j *shardJob) inherits() bool {
	l := j.st.Links
	return j.follows() && l != nil && l.Follows && l.Timing != nil && l.Needs[0].Job == j.def.Needs[0].Job
}

// inherit gives j the due times of the job that it follows. It has none if this release cannot
// read that schedule.
func (s *Shard) inherit(j *shardJob) {
	if j.inherits() {
		j.sched, j.except, _ = s.compiler.Inherit(j.def, j.st.Links.Timing.Timing)
	}
}

// retime handles the timing of the job that j follows like an edit of its own schedule.
func (s *Shard) retime(j *shardJob, sig *run.Signal, now time.Time) {
	l := j.st.Links
	if sig.Timing == nil || !j.follows() || !l.Follows || l.Needs[0].Job != sig.From {
		return
	}
	timing := sig.Timing
	if slices.Contains(timing.Via, j.name) || len(timing.Via) >= MaxVia {
		timing = &run.Inherited{} // a cycle of jobs without a schedule
	}
	if l.Timing != nil && l.Timing.Timing == timing.Timing && slices.Equal(l.Timing.Via, timing.Via) {
		return
	}
	since := earliest(latest(sig.Since, j.st.Through), now)
	s.leaveOld(j, since, now)
	old := j.sched
	l.Timing = timing
	s.inherit(j)
	j.noteRescheduled(old, since)
	s.revise(j, now)
	s.publishTiming(j, since, now)
}

// publishTiming tells the jobs that follow j which schedule it has since an instant.
func (s *Shard) publishTiming(j *shardJob, since, now time.Time) {
	if j.st.Links == nil {
		return
	}
	for i := range j.st.Links.Dependants {
		s.sendTiming(j, &j.st.Links.Dependants[i], since, now)
	}
}

// sendTiming sends the schedule of j to a dependant that follows it. The followers of a deleted job
// keep their due times, so that the ledger says why they do not run.
func (s *Shard) sendTiming(j *shardJob, to *Dependant, since, now time.Time) {
	if !to.Follows || j.def == nil || j.follows() && !j.inherits() {
		return
	}
	timing := &run.Inherited{Timing: job.TimingOf(j.sched)}
	if j.follows() && j.sched != nil {
		timing.Via = append(slices.Clone(j.st.Links.Timing.Via), j.name)
	}
	s.signal(j, to.Job, run.Signal{Kind: run.SignalTiming, Timing: timing, Since: since.UTC()}, now)
}

// advanceLinks decides what is due for the waiting runs of j.
func (s *Shard) advanceLinks(j *shardJob, now time.Time) {
	l := j.st.Links
	if l == nil || j.def == nil {
		return
	}
	if !l.RetryAt.IsZero() && !now.Before(l.RetryAt) {
		s.resend(j, now)
	}
	s.advanceWaiting(j, now)
}

// wakeLinks calls earlier with each time at which there is something to decide about the links of j.
func (s *Shard) wakeLinks(j *shardJob, earlier func(time.Time)) {
	l := j.st.Links
	if l == nil || j.def == nil {
		return
	}
	if !l.RetryAt.IsZero() {
		earlier(l.RetryAt)
	}
	for i := range l.Waiting {
		if w := &l.Waiting[i]; len(w.Unmet) > 0 {
			earlier(w.Until)
		} else if j.mayRelease(w) {
			earlier(time.Unix(0, 1)) // immediately
		}
	}
	for i := range l.Dependants {
		for _, q := range l.Dependants[i].Queries {
			if q.Early {
				earlier(q.Due)
			}
		}
	}
}

// publish ends a Step. It records the results of the jobs with links that the Step has changed,
// and sends the answers that follow from them.
func (s *Shard) publish(now time.Time) {
	var linked []*shardJob
	for _, j := range s.touched {
		if j.st.Links != nil && s.aside[j.name] == "" {
			linked = append(linked, j)
		}
	}
	if len(linked) == 0 {
		return
	}
	// A run cannot begin and succeed in one Step, so the successes are older than the events.
	for _, events := range [][]run.Event{s.out.Succeeded, s.out.Events} {
		for i := range events {
			if j := s.jobs[events[i].Job]; j != nil && j.touched && j.st.Links != nil && s.aside[j.name] == "" {
				s.record(j, &events[i], now)
			}
		}
	}
	for _, j := range linked {
		l := j.st.Links
		if s.loaded {
			s.answerQueries(j, now)
		}
		if j.whole {
			l.Results = l.Results.Compact(now)
		}
		if s.loaded && !j.declaresLinks() && !j.unreadable && len(l.Waiting)+len(l.Dependants) == 0 {
			j.st.Links = nil
			s.write(j)
		}
		s.scheduleWake(j)
	}
}
