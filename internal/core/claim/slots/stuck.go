package slots

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// Heartbeats only name stuck runs if another job or a very late run has needed their slots.

// waitsTooLong is how long a run waits behind those of its own job before these are named. Its job is late by then.
const waitsTooLong = time.Minute

// noteWaiting records that q keeps a run from starting for which stuck runs must be named. It is called for
// each heartbeat.
func (p *Pools) noteWaiting(q *Pool, now held.Now) {
	for _, s := range q.fair.turns {
		next := s.waiting[0]
		waited := next.Waited(now)
		otherJob := q.fair.isIdle(s.job) && waited >= overdueAfter
		if !otherJob && waited < waitsTooLong {
			continue
		}
		q.needed.Note(now.Mono)
		if next.Slot.NoRoom {
			p.roomNeeded.Note(now.Mono)
		}
	}
}

// stuckJobs returns the jobs whose runs are stuck in the slots of q, or with the worker's CPUs or memory, for a
// heartbeat. The one with the oldest run comes first.
func (p *Pools) stuckJobs(q *Pool, now held.Now) (jobs []member.StuckJob) {
	if !p.idleFor(q, now) {
		return nil
	}
	slotsStuck, roomStuck := oldRunsFill(q, q.limits.open, now), p.oldRunsFillRoom(now)
	if !slotsStuck && !roomStuck {
		return nil
	}
	index := map[string]int{}
	for _, h := range q.taken {
		blocksSlot := slotsStuck && neededSinceOld(q.needed, h)
		blocksRoom := roomStuck && neededSinceOld(p.roomNeeded, h) && p.need(&h.Record) != use{}
		blocks := blocksSlot || blocksRoom
		if !blocks || !isStuck(h, now) {
			continue
		}
		age := now.Mono - h.Slot.GrantedAt
		i, listed := index[h.Record.Job]
		switch {
		case listed:
			jobs[i].Runs++
		case len(jobs) < member.MaxLimitedJobs:
			index[h.Record.Job] = len(jobs)
			jobs = append(jobs, member.StuckJob{Job: h.Record.Job, Runs: 1, Oldest: h.Record.ID, Age: age.Milliseconds()})
		}
	}
	return jobs
}

// neededSinceOld reports whether h was already old when another run last needed what it holds.
func neededSinceOld(needed held.Mark, h *held.Run) bool {
	return needed.Set && needed.At-h.Slot.GrantedAt >= OldAfter
}
