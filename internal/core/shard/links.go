package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Jobs that need each other talk by signals. A signal is a record in the receiver's partition of
// events, also within one shard. It is written and read as part of a Step, so it counts once.
//
//	dependant                          upstream job
//	is defined    ── subscribe ──▶     lists it, and records its own results from now on
//	              ◀── timing ─────     its due times, if the dependant has no schedule: now, and after each edit
//	is due        ── query ──────▶     evaluates the need (package needs)
//	waits         ◀── answer ─────     now, and whenever the answer changes
//	runs, or is skipped
//
// Replay knows nothing of this: a Step that changes Links writes the job's whole state.
// The dependant's side is in waiting.go, queries.go and follower.go. dependants.go and
// results.go connect the other side, a needs.Upstream. A job with depends_on_past is its own dependant.

const (
	// retryEvery is how often a job repeats signals that the receiver could not keep.
	retryEvery = time.Minute
)

// dueTimes returns the due times that the job's calendars and blackouts leave.
func (j *shardJob) dueTimes() needs.DueTimes {
	return needs.DueTimes{Schedule: j.sched, Except: j.except}
}

// signal sends sig from j to another job.
func (s *Shard) signal(j *shardJob, to string, sig run.Signal, now time.Time) {
	sig.From = j.name
	s.out.Signals = append(s.out.Signals, run.Event{Type: run.EventSignal, Job: to, At: now.UTC(), By: s.cfg.By, Signal: &sig})
}

// receive handles a signal. A job that is set aside cannot keep one, so it has queries repeated.
func (s *Shard) receive(in Reported, now time.Time) {
	s.read = max(s.read, in.Offset+1)
	sig, j := in.Event.Signal, s.job(in.Event.Job)
	switch {
	case sig == nil || j != nil && in.Offset < j.st.Read:
	case sig.Kind == run.SignalLockWants:
		s.receiveWants(in.Event.Job, sig, now)
	case sig.Kind == run.SignalLockGrants:
		s.receiveGrants(in.Event.Job, sig, now)
	case s.aside[in.Event.Job] == "":
		s.receiveLink(in.Event.Job, sig, now)
	case sig.Query != nil && j != nil:
		undecided := run.NeedStatus{Job: j.name, Result: run.ResultPending, Verdict: run.VerdictWait}
		answer := &run.Answer{Run: sig.Query.Run, Asked: new(sig.Query.Chain), Status: undecided, Retry: true}
		s.signal(j, sig.From, run.Signal{Kind: run.SignalAnswer, Need: sig.Need, Answer: answer}, now)
	}
}

// receiveLink handles a signal about a need.
func (s *Shard) receiveLink(to string, sig *run.Signal, now time.Time) {
	j := s.job(to)
	if sig.Kind == run.SignalSubscribe || sig.Kind == run.SignalQuery {
		j = s.jobOrNew(to, now) // its definition may come later
		s.openLinks(j, now)
	}
	if j == nil || j.st.Links == nil {
		return
	}
	s.write(j)
	switch sig.Kind {
	case run.SignalSubscribe, run.SignalQuery:
		s.subscribed(j, sig, now)
	case run.SignalUnsubscribe:
		j.st.Links.Unsubscribe(sig.From)
	case run.SignalChainDone:
		j.st.Links.Dependant(sig.From).Reach(sig.Chain, now)
	case run.SignalAnswer:
		s.answered(j, sig, now)
	case run.SignalTiming:
		s.retime(j, sig, now)
	case run.SignalLockWants, run.SignalLockGrants:
	}
}

// urgent reports whether an input may release a run: a query, an answer that meets a need, news of a lock, or the
// end of an attempt of a job that others are waiting for.
func (s *Shard) urgent(r Reported) bool {
	if sig := r.Event.Signal; sig != nil {
		return sig.Query != nil || sig.Answer != nil && sig.Answer.Status.Verdict == run.VerdictMet ||
			sig.Kind == run.SignalLockWants || sig.Kind == run.SignalLockGrants
	}
	if r.Event.Type != run.EventFinished {
		return false
	}
	j := s.jobs[r.Event.Job]
	if j == nil || j.st == nil {
		return false
	}
	asked := j.st.Links != nil && j.st.Links.Asked()
	rollsOut := j.st.Roster != nil && s.waiting[j.name] != nil
	return asked || rollsOut || j.st.Lock != nil || s.timers.queued[j.name]
}

// declaresLinks reports whether the definition of j has needs or outputs.
func (j *shardJob) declaresLinks() bool {
	return j.def != nil && (j.def.Waits() || len(j.def.Outputs) > 0)
}

// openLinks gives j its Links if it has none, with the results that its state still has.
func (s *Shard) openLinks(j *shardJob, now time.Time) {
	if j.st.Links == nil {
		j.st.Links = &jobstate.Links{}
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
		if wanted = j.def.Needs; j.def.DependsOnPast {
			wanted = append(slices.Clone(wanted), job.Need{Job: j.name})
		}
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
		l.Timing, l.Passed = nil, jobstate.Passed{}
		for i := range l.Waiting {
			l.Waiting[i].Confirmed = j.follows() && !l.Unconfirmed(&l.Waiting[i])
		}
	}
	old := l.Needs
	l.Needs, l.Follows = wanted, j.follows()
	for i := range l.Waiting {
		w := &l.Waiting[i]
		if b := j.st.FindBackfill(w.Backfill); b == nil || !b.Progress.IgnoreNeeds {
			j.revise(w, old)
		}
	}
	s.resend(j, now)
}

// resend sends the subscriptions of j, and the queries of its waiting runs.
func (s *Shard) resend(j *shardJob, now time.Time) {
	l := j.st.Links
	s.write(j)
	s.subscribe(j, now)
	for i := range l.Waiting {
		s.query(j, &l.Waiting[i], now)
	}
	l.RetryAt = time.Time{}
	if l.Follows && l.Timing == nil || j.lacksCalendars() {
		l.RetryAt = now.Add(retryEvery).UTC()
	}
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
	for w := l.FirstExpired(now); w != nil; w = l.FirstExpired(now) {
		s.expire(j, w, now)
	}
	s.decideCarried(j, now)
}

// wakeLinks calls earlier with each time at which there is something to decide about the links of j.
func (s *Shard) wakeLinks(j *shardJob, earlier func(time.Time)) {
	l := j.st.Links
	if l == nil || j.def == nil {
		return
	}
	earlier(l.RetryAt)
	if len(l.Carried) > 0 && s.waitingRoom(j) > 0 {
		earlier(l.NextCarried())
	}
	for i := range l.Waiting {
		if w := &l.Waiting[i]; len(w.Unmet) > 0 {
			earlier(w.Until)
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

// publish ends a Step. It sends the answers of the jobs with links that the Step has changed.
func (s *Shard) publish(now time.Time) {
	for _, j := range s.touched {
		l := j.st.Links
		if l == nil || s.aside[j.name] != "" {
			continue
		}
		if s.loaded {
			s.answerQueries(j, now)
		}
		if j.whole {
			l.Compact(s.cfg.Limits, now)
		}
		if s.loaded && !j.declaresLinks() && !j.unreadable && len(l.Waiting)+len(l.Carried)+len(l.Dependants) == 0 {
			j.st.Links = nil
			s.write(j)
		}
		s.scheduleWake(j, now)
	}
}
