package ownership

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/core/wallclock"
)

// State is what an owner knows about its shard, from a take-over to the next error or owner. It belongs
// to the owner's goroutine. After an error, the owner drops it and loads a new one from the log.
type State struct {
	Core   *shard.Shard
	Intake *shard.Intake
	// Written is the shard's record as it is in the log. A load sets it, and corrects it before it calls Resume.
	Written topic.ShardRecord
	// Replayed is the offset in jobs before which an earlier owner has handled all definitions.
	Replayed int64

	// recordChanged makes the next step commit the record, even if it decides nothing.
	recordChanged bool
	// clockSeen is what the core was last told about the clock.
	clockSeen wallclock.Evidence
}

// Resume continues where the shard's record says that the last owner has stopped. A load calls it when it has read
// the saved states, and before it replays the events. If the record marks a clean stop, the first step
// replaces it, because a crash of this owner must not look like a clean stop to the next one.
func (s *State) Resume() {
	w := &s.Written
	s.Core.SetGaps(w.Gaps)
	s.Core.SetClockDelay(w.ClockDelay)
	s.Intake.Resume(shard.Offsets{Jobs: w.Jobs, Commands: w.Commands, Events: w.Events})
	s.Replayed, s.recordChanged = w.Jobs, w.Stopped
}

// CheckExpired finds out whether Kafka has deleted requests or events that no owner had handled, as it does when all
// schedulers are down for longer than the retention. A load calls it after the replay, with the offsets at which the
// partitions now start. The core gives up the runs whose fate is unknown. The result is zero if nothing is lost.
func (s *State) CheckExpired(starts shard.Offsets, now time.Time) member.Loss {
	w := &s.Written
	if w.At.IsZero() { // the shard is new, or its record is lost and the load has already skipped the backlog
		return member.Loss{}
	}
	loss := member.Loss{Requests: max(starts.Commands-w.Commands, 0)}
	if w.LacksEvents(starts.Events, now) {
		lost := s.Core.LoseEvents(shard.LostEvents{Start: starts.Events, OnlyReports: w.Stopped, SavedAt: w.At}, now)
		loss.Runs, loss.DueFrom = lost.Runs, lost.DueFrom
		w.Gaps = s.Core.Gaps()
	}
	if loss != (member.Loss{}) {
		loss.At = now
		w.Loss, s.recordChanged = loss, true
	}
	return loss
}

// WithClockEvidence puts what the scheduler has seen of its clock before the inputs of a step, unless the core
// already knows it. The owner calls it before each step, so the core learns of a jump before it decides by the new time.
func (s *State) WithClockEvidence(inputs []shard.Input, seen wallclock.Evidence) []shard.Input {
	if seen == s.clockSeen {
		return inputs
	}
	s.clockSeen = seen
	return append([]shard.Input{shard.ClockSeen{Evidence: seen}}, inputs...)
}

// Record returns the shard's record as it should be after the last step, without the name of its writer. The owner calls
// it before each commit. mustWrite is true if the record needs a transaction even though the step has decided nothing.
//
// That is so when other jobs are set aside than the log says. They are listed in this record because Kafka may
// refuse the state of such a job. It is also so after a wait for the clock, of which the next owner must know.
func (s *State) Record(now time.Time) (record topic.ShardRecord, mustWrite bool) {
	read := s.Intake.Read
	record = topic.ShardRecord{
		At: now, Jobs: read.Jobs, Commands: read.Commands, Events: read.Events, Replay: s.Core.ReplayFrom(), ReplayMoves: true,
		Gaps: s.Written.Gaps, Loss: s.Written.Loss, ClockDelay: s.Core.ClockDelay(),
	}
	jobs, more := s.Core.Aside(topic.MaxListed)
	for _, a := range jobs {
		record.Aside = append(record.Aside, topic.Aside{Job: a.Job, Reason: a.Reason})
	}
	record.AsideMore = more
	asideChanged := more != s.Written.AsideMore || !slices.Equal(record.Aside, s.Written.Aside)
	delayChanged := !record.ClockDelay.To.Equal(s.Written.ClockDelay.To)
	return record, s.recordChanged || asideChanged || delayChanged
}

// Wrote is called when a transaction with the result of Record has been committed.
func (s *State) Wrote(record topic.ShardRecord) { s.Written, s.recordChanged = record, false }

// FinalRecord returns the record that an owner writes last when its process stops. It marks a clean stop only if the
// core has saved all states. The next owner then knows that expired events can hide nothing but the reports of workers.
func (s *State) FinalRecord(now time.Time) topic.ShardRecord {
	record, _ := s.Record(now)
	record.Stopped = s.Core.Saved()
	return record
}

// HasMoreToDecide reports whether the core asks for another step at once, because its last one had no room for all decisions.
// The owner calls it after each commit, with the time of that step and whether the step had any effect.
func (s *State) HasMoreToDecide(decided bool, now time.Time) bool {
	wake, wants := s.Core.Wake()
	return decided && wants && !wake.After(now)
}
