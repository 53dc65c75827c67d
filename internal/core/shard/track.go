package shard

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Package dispatch says who holds a run, and whether it may be dispatched again. This file describes
// runs to it, and applies its verdicts.

// judgeDispatches applies a membership snapshot to the runs that were recalled from queues, and to those that workers hold.
func (s *Shard) judgeDispatches(now time.Time) {
	recalledFromQueue := func(a *jobstate.Active) bool { return a.Phase == phase.Dispatched && a.Recalled() }
	s.judgeAll(slices.Collect(maps.Values(s.recalled)), recalledFromQueue, now)
	s.forgetSecondClaims()
	s.judgeAll(s.held(), s.snapshotConcerns, now)
}

// judgeAll judges the runs that fit, in the order of their jobs' names.
func (s *Shard) judgeAll(jobs []*shardJob, fits func(*jobstate.Active) bool, now time.Time) {
	jobs = slices.DeleteFunc(jobs, func(j *shardJob) bool { return s.aside[j.name] != "" })
	slices.SortFunc(jobs, func(a, b *shardJob) int { return strings.Compare(a.name, b.name) })
	pending := s.pendingRecalls()
	for _, j := range slices.Compact(jobs) {
		for _, id := range unfinished(j.st, fits) {
			a := j.st.Find(id)
			if a == nil { // the end of an earlier run has ended it
				continue
			}
			v := s.tracker.Judge(j.tracked(a, pending, now), now)
			s.applyVerdict(j, a, &v, now)
		}
	}
}

// held returns the jobs of which a worker may hold runs. A job can be listed twice.
func (s *Shard) held() []*shardJob {
	held := slices.Clone(s.touched) // the list does not have this Step's claims yet
	for _, b := range s.active.list {
		if b.held {
			held = append(held, b.shardJob)
		}
	}
	return held
}

func (s *Shard) snapshotConcerns(a *jobstate.Active) bool {
	if a.Phase != phase.Claimed {
		return a.Held()
	}
	return s.tracker.Concerns(&dispatch.Run{Key: a.Key(), Phase: a.Phase, Holder: holderOf(a)})
}

// pendingRecalls returns the dispatches about which this Step tells workers something.
func (s *Shard) pendingRecalls() map[run.Key]bool {
	keys := make(map[run.Key]bool, len(s.out.Control))
	for _, c := range s.out.Control {
		keys[run.Key{ID: c.Run, Fence: c.Fence}] = true
	}
	return keys
}

// tracked describes the latest dispatch of a.
func (j *shardJob) tracked(a *jobstate.Active, pending map[run.Key]bool, now time.Time) dispatch.Run {
	r := dispatch.Run{
		Key: a.Key(), Phase: a.Phase, NotBefore: a.NotBefore, Holder: holderOf(a),
		Pin:      j.pinOf(a, now),
		Outlives: j.def != nil && j.rulesFor(a).OnWorkerExit == job.ExitKeep,
		Unknown:  !a.Silent.IsZero(),
	}
	switch {
	case !a.Recalled():
	case pending[a.Key()]:
		r.Recall = dispatch.RecallPending
	default:
		r.Recall = dispatch.RecallCommitted
	}
	return r
}

func holderOf(a *jobstate.Active) dispatch.Holder {
	return dispatch.Holder{Worker: a.Holder, Incarnation: a.Incarnation, Heartbeat: a.Heartbeat, Claim: a.Claim}
}

// applyVerdict carries out a verdict about a.
func (s *Shard) applyVerdict(j *shardJob, a *jobstate.Active, v *dispatch.Verdict, now time.Time) {
	if v.Started {
		s.write(j)
		a.Note(&run.Event{Type: run.EventStarting, By: a.Holder, Incarnation: a.Incarnation})
	}
	switch v.Do {
	case dispatch.Keep:
	case dispatch.Recall:
		s.touch(j)
		s.recall(j, a, v.Reason, now)
	case dispatch.Withdraw:
		s.withdrawn(j, a, now)
	case dispatch.Lose:
		s.lose(j, a, v, now)
	case dispatch.PassOn:
		s.write(j)
		a.HoldBy(v.Claim)
	case dispatch.MarkUnknown:
		s.markUnknown(j, a, now)
	case dispatch.MarkKnown:
		s.write(j)
		a.Silent = time.Time{}
	}
}

// withdrawn takes a, which no worker can start any more, off its queue.
func (s *Shard) withdrawn(j *shardJob, a *jobstate.Active, now time.Time) {
	s.touch(j)
	ev := s.eventOn(j, a, run.EventWithdrawn)
	ev.Reason = cmp.Or(a.Cancel, a.Recall)
	s.event(ev, now)
	s.dropped(j, a, a.Recall, now)
}

// lose takes a from a worker that is gone. If a has not started, or another worker can
// adopt it, the shard places it again. Otherwise the job's on_lost decides.
func (s *Shard) lose(j *shardJob, a *jobstate.Active, v *dispatch.Verdict, now time.Time) {
	s.touch(j)
	ev := s.eventOn(j, a, run.EventLost)
	ev.Reason, ev.State = v.Reason, a.State()
	s.event(ev, now)
	switch {
	case a.Phase == phase.Running:
		s.loseStarted(j, a, v, now)
	case a.Cancel == "" && dispatchesAgain(a.Recall):
		s.takeBack(j, a, v.LastHeard, now)
	default:
		s.dropped(j, a, a.Recall, now)
	}
}

func (s *Shard) loseStarted(j *shardJob, a *jobstate.Active, v *dispatch.Verdict, now time.Time) {
	handedOver := s.handOver(j, a, now)
	if handedOver {
		return
	}
	if v.MayContinue {
		s.cancelIfSuperseded(j, a, now)
	}
	lost := *a
	s.retryLost(j, a, &run.Outcome{State: run.StateLost, ExitCode: -1, Reason: v.Reason}, now)
	// A worker that is cut off kills the commands whose runs are retried.
	if v.MayContinue && j.st.Find(lost.ID) == nil {
		s.write(j)
		j.st.AddLostCommand(&lost, now)
	}
}

// noteRefused passes on a report that does not count now, but may count later.
func (s *Shard) noteRefused(j *shardJob, ev *run.Event) {
	if a := j.st.FindDispatch(ev.Key()); a != nil && a.Phase == phase.Claimed {
		s.tracker.NoteOtherWorker(ev)
	}
	s.tracker.NoteUnknownDispatch(*ev, j.st.Fence)
}

// forgetSecondClaims drops the claims of runs that have started, ended or been taken back.
func (s *Shard) forgetSecondClaims() {
	for _, claim := range s.tracker.SecondClaims() {
		var a *jobstate.Active
		if j := s.job(claim.Job); j != nil {
			a = j.st.FindDispatch(claim.Key())
		}
		if a == nil || a.Phase != phase.Claimed {
			s.tracker.ForgetSecondClaims(claim.Key())
		}
	}
}

// followStart handles the announcement of a start. If it makes another worker the holder, the first one must not start a.
func (s *Shard) followStart(j *shardJob, a *jobstate.Active, starting *run.Event, now time.Time) {
	if a.Phase != phase.Claimed {
		return
	}
	v := s.tracker.JudgeStart(starting)
	if v.Do == dispatch.PassOn {
		s.out.Control = append(s.out.Control, run.Control{
			Type: run.ControlRecall, At: now.UTC(), Cluster: a.Cluster, Member: a.Holder,
			Run: a.ID, Fence: a.Fence, Reason: run.ReasonNotHeld,
		})
	}
	s.applyVerdict(j, a, &v, now)
}

// applyReports brings a, whose dispatch was just recorded, to the phase that its worker has reported.
func (s *Shard) applyReports(j *shardJob, a *jobstate.Active, u *dispatch.Unrecorded, now time.Time) {
	s.write(j) // a new owner would replay the reports before the dispatch
	s.settled(a)
	a.Note(&u.Claimed)
	if u.Starting != nil {
		a.Note(u.Starting)
		s.noteStart(j, a)
	}
	if u.Finished == nil {
		return
	}
	if _, succeeded := u.Finished.Final(); !succeeded {
		s.finished(j, a, *u.Finished, now)
		return
	}
	// The ledger has the report as late, so this success needs an event of the shard.
	s.end(j, a, run.Event{State: run.StateSucceeded, Outcome: u.Finished.Outcome}, now)
}

// LateStarts counts the starts after since that were announced too late to count, and were not given back.
// Each may have run twice. The difference of two counters would not do: a scheduler that dies between
// a start and its return takes the second increment with it.
func (s *Shard) LateStarts(since time.Time) int { return s.tracker.LateStarts(since) }

// Unheard returns the workers for which the next membership snapshots need a Search.
func (s *Shard) Unheard() []string { return s.tracker.Unheard() }
