package shard

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/instant"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// maxStepGap is the maximum difference between the numbers of two consecutive
// decisions with events. Steps without events come between them.
const maxStepGap = 1 << 40

// Replay handles the next event of the log during a take-over, from ReplayFrom
// on. The states come before, and the first Step after. The last owner may have
// handled a worker's report later than its position in the log. Each event of
// an owner says how far that owner had read (Read), so Replay applies the
// report at the same point. Reports can come in any order, but each must come
// before the first event whose Read includes it.
func (s *Shard) Replay(r run.Logged) {
	if r.Event.Type.FromWorker() {
		i, _ := slices.BinarySearchFunc(s.unplayed, r.Offset, func(u run.Logged, at int64) int { return cmp.Compare(u.Offset, at) })
		s.unplayed = slices.Insert(s.unplayed, i, r)
		return
	}
	if r.Event.Step == 0 {
		return // an earlier release, which wrote all changes to the states
	}
	if r.Event.Read > r.Offset || r.Event.Step > s.step+maxStepGap {
		return // no owner can have written it
	}
	s.step, s.outage.aliveAt = max(s.step, r.Event.Step), instant.Latest(s.outage.aliveAt, r.Event.At)
	s.read = max(s.read, r.Event.Read)
	s.playReports(r.Event.Read)
	if r.Event.Type == run.EventLate {
		s.tracker.NoteLate(&r.Event, r.Event.At)
	}
	if j := s.job(r.Event.Job); j == nil {
		s.point.noteStateless(r.Event.Job)
	} else if r.Event.Step > j.st.Step {
		j.st.Replay(&r.Event)
		s.markDirty(j)
	}
}

// EndReplay ends the replay. read is the offset up to which the last owner had
// read the events, according to the shard's record. The replay began at from.
// EndReplay returns the offset from which no owner has handled reports.
func (s *Shard) EndReplay(read, from int64) int64 {
	s.read = max(s.read, read)
	s.playReports(s.read)
	s.unplayed = nil
	s.point.from = from
	for _, j := range s.point.dirty {
		s.indexActive(j)
		s.close(j)
	}
	s.closeOpened()
	return s.read
}

// playReports applies the reports before the offset until.
func (s *Shard) playReports(until int64) {
	for len(s.unplayed) > 0 && s.unplayed[0].Offset < until {
		r := s.unplayed[0]
		s.unplayed = s.unplayed[1:]
		if j := s.job(r.Event.Job); j != nil && r.Offset >= j.st.Read {
			s.play(j, &r.Event)
		}
	}
}

// play applies a worker's report to the state of j, without any decision.
func (s *Shard) play(j *shardJob, ev *run.Event) {
	a := j.st.Concerns(ev)
	if a == nil {
		s.noteRefused(j, ev)
		return
	}
	if _, ok := ev.Final(); ok {
		j.st.Succeed(a, ev)
		s.markDirty(j)
	} else if a.Note(ev) {
		s.markDirty(j)
	}
}
