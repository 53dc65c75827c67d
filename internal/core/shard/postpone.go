package shard

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// waitingRoom returns how many more due times of j may begin to wait. Further ones stay undecided
// until there is room. Blocked runs do not count, because they give way.
func (s *Shard) waitingRoom(j *shardJob) int {
	if !j.awaitsNeeds(nil) {
		return maxBurst
	}
	l := j.st.Links
	return s.cfg.Limits.Waiting - l.CountWaiting(func(w *jobstate.Waiting) bool { return !w.MadeByBackfill() && !l.GivesWay(w) })
}

// nextPostponed returns the first due time of j that is neither decided nor looked at.
func (j *shardJob) nextPostponed() (time.Time, bool) {
	return j.nextAfter(instant.Latest(j.st.Through, j.st.Links.Postponed.Until))
}

// postpone notes the undecided due times of j that have just come, and forgets those that are decided.
func (s *Shard) postpone(j *shardJob, now time.Time) {
	if j.st.Links == nil || j.sched == nil {
		return
	}
	p := &j.st.Links.Postponed
	if due, ok := j.next(); !ok || due.After(now) {
		if !p.Until.IsZero() {
			*p = jobstate.Postponed{}
			s.write(j)
		}
		return
	}
	due, ok := j.nextPostponed()
	if !ok || due.After(now) {
		return
	}
	s.write(j)
	ranges := slices.DeleteFunc(slices.Clone(p.Ranges), func(r run.Range) bool { return !r.To.After(j.st.Through) })
	if n := len(ranges); n == 0 || now.Sub(due) > grace && n < run.MaxRanges {
		ranges = append(ranges, run.Range{From: now.Add(-grace).UTC()})
	}
	ranges[len(ranges)-1].To = now.UTC()
	*p = jobstate.Postponed{Ranges: ranges, Until: now.UTC()}
}

// postponed reports whether a due time was postponed and may still run.
func (j *shardJob) postponed(due, now time.Time) bool {
	return j.st.Links != nil && now.Sub(due) <= j.needsTimeout() &&
		slices.ContainsFunc(j.st.Links.Postponed.Ranges, func(r run.Range) bool { return r.Contains(due) })
}

// carry keeps a due time for which there is no room, and which must be decided because its schedule ends.
func (s *Shard) carry(j *shardJob, due, now time.Time) {
	s.write(j)
	if l := j.st.Links; len(l.Carried) < jobstate.MaxCarried {
		l.Carried = append(l.Carried, due.UTC())
	} else {
		s.skip(j, span{due, due, 1}, run.ReasonNeedsFull, now)
	}
}

// decideCarried decides the carried due times for which there is room.
func (s *Shard) decideCarried(j *shardJob, now time.Time) {
	for l := j.st.Links; len(l.Carried) > 0 && s.waitingRoom(j) > 0; l.Carried = l.Carried[1:] {
		s.write(j)
		s.decide(j, l.Carried[0], run.TriggerCatchUp, now)
	}
}

// skipCarried skips the carried due times of a deleted job.
func (s *Shard) skipCarried(j *shardJob, now time.Time) {
	for l := j.st.Links; l != nil && len(l.Carried) > 0; l.Carried = l.Carried[1:] {
		s.skip(j, span{l.Carried[0], l.Carried[0], 1}, run.ReasonDeleted, now)
	}
}

// excused reports whether a due time is late by Belfry's own doing, so that it runs whatever catch_up says.
func (s *Shard) excused(j *shardJob, due, now time.Time) bool {
	const afterMove = time.Hour
	return j.postponed(due, now) || now.Before(s.gaps.EndOfMove(due).Add(afterMove))
}
