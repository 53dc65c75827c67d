package shard

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/runs"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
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
// The dependant's side is in runs/needs_ask.go, due_answers.go and due_follower.go. due_dependants.go and
// store/results.go connect the other side, a needs.Upstream. A job with depends_on_past is its own dependant.

// receiveLink handles a signal about a need.
func (dt *dueTimes) receiveLink(to string, sig *run.Signal, now time.Time) {
	j := dt.store.Job(to)
	if sig.Kind == run.SignalSubscribe || sig.Kind == run.SignalQuery {
		j = dt.store.JobOrNew(to, now) // its definition may come later
		dt.store.OpenLinks(j, now)
	}
	if j == nil || j.State.Links == nil {
		return
	}
	dt.store.Write(j)
	switch sig.Kind {
	case run.SignalSubscribe, run.SignalQuery:
		dt.subscribed(j, sig, now)
	case run.SignalUnsubscribe:
		j.State.Links.Unsubscribe(sig.From)
	case run.SignalChainDone:
		j.State.Links.Dependant(sig.From).Reach(sig.Chain, now)
	case run.SignalAnswer:
		dt.answered(j, sig, now)
	case run.SignalTiming:
		dt.retime(j, sig, now)
	case run.SignalLockWants, run.SignalLockGrants:
	}
}

// advanceLinks decides what is due for the waiting runs of j.
func (dt *dueTimes) advanceLinks(j *store.Job, now time.Time) {
	l := j.State.Links
	if l == nil || j.Def == nil {
		return
	}
	if !l.RetryAt.IsZero() && !now.Before(l.RetryAt) {
		dt.runs.Resend(j, now)
	}
	for w := l.FirstExpired(now); w != nil; w = l.FirstExpired(now) {
		dt.expire(j, w, now)
	}
	dt.decideCarried(j, now)
}

// expire skips w, whose time is up.
func (dt *dueTimes) expire(j *store.Job, w *jobstate.Waiting, now time.Time) {
	switch {
	case now.Sub(w.Until) > admission.Grace, w.Until.Before(dt.store.LoadedAt): // nobody was deciding, so the needs may be met without an answer
		dt.store.Write(j)
		if w.Until = j.State.Links.Until(now, runs.RetryEvery); !w.Blocked() { // and its needs are catching up
			w.Until = instant.Latest(w.Until, j.State.Links.Until(now, runs.NeedsTimeout(j)))
		}
		dt.runs.Query(j, w, now)
	case w.Skip == "" && w.Recomputed() > 0: // a long backfill must not cost the run
		dt.store.Write(j)
		w.Until = j.State.Links.Until(now, runs.NeedsTimeout(j))
		dt.runs.Query(j, w, now)
	case w.Skip != "":
		dt.runs.SkipWaiting(j, w.ID, w.Skip, w.SkipNeed, now)
	case w.Failure != nil:
		dt.runs.SkipFailed(j, w, now)
	default:
		dt.runs.SkipWaiting(j, w.ID, run.Detailed(run.ReasonNeedsTimeout, w.Unmet[0].Job), nil, now)
	}
}

// publishLinks sends the answers of j that have changed, and drops its links once nothing uses them.
func (dt *dueTimes) publishLinks(j *store.Job, now time.Time) {
	l := j.State.Links
	if dt.store.Loaded {
		dt.answerQueries(j, now)
	}
	if j.Written() {
		l.Compact(dt.store.Config.Limits, now)
	}
	mayDeclareLinks := !dt.store.Loaded || j.Unreadable || j.DeclaresLinks()
	inUse := len(l.Waiting)+len(l.Carried)+len(l.Dependants) > 0 || l.ExpectsQueries(now)
	if !mayDeclareLinks && !inUse {
		j.State.Links = nil
		dt.store.Write(j)
	}
}

// nextLinkDecision returns when there is something to decide about the links of j, or zero.
func (dt *dueTimes) nextLinkDecision(j *store.Job) time.Time {
	l := j.State.Links
	if l == nil || j.Def == nil {
		return time.Time{}
	}
	wake := l.RetryAt
	if len(l.Carried) > 0 && dt.runs.WaitingRoom(j) > 0 {
		wake = instant.Sooner(wake, l.NextCarried())
	}
	for i := range l.Waiting {
		if w := &l.Waiting[i]; len(w.Unmet) > 0 {
			wake = instant.Sooner(wake, w.Until)
		}
	}
	for i := range l.Dependants {
		for _, q := range l.Dependants[i].Queries {
			if q.Early {
				wake = instant.Sooner(wake, q.Due)
			}
		}
	}
	return wake
}
