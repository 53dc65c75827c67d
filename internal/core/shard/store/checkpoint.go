package store

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The events contain most changes to a job's runs, so the shard does not have
// to write the state of a job for each run. A job is dirty while its written
// state is older than its events. A checkpoint writes the states of all jobs
// that were dirty when it began. After that, a new owner only replays the
// events from this point on.

const (
	// checkpointEvery and checkpointEvents limit how many events a new owner
	// replays. A checkpoint begins after this time or this number of changes to
	// jobs.
	checkpointEvery  = time.Minute
	checkpointEvents = 50_000
	// checkpointRuns limits how many states of a checkpoint one Step writes.
	// Each job counts, with its unfinished runs.
	checkpointRuns = 1000
	// checkpointSpread is the time over which the Steps of a large checkpoint are spread. A minute after
	// a burst, the states of all its jobs would otherwise be written and read at once, which takes a whole core.
	checkpointSpread = checkpointEvery * 3 / 4
)

// checkpoint contains the progress of writing states.
type checkpoint struct {
	// from is the offset in events from which a new owner replays.
	from int64
	// stateless contains the jobs that had events in the replay, but no state.
	stateless map[string]bool
	// dirty contains the jobs that changed since the current round began. round
	// contains those that this round still has to write. At its end, from
	// becomes next.
	dirty, round []*Job
	running      bool
	next         int64
	// size is the number of jobs with which the round began.
	size int
	// began is when the last round began. changes counts the changes to jobs
	// since then.
	began   time.Time
	changes int
	// changedAt is when a job has last changed, or the shard has read events, up to the offset read.
	changedAt time.Time
	read      int64
	// urgent says that all states must be written at once. Events before the offset lost cannot be replayed.
	urgent bool
	lost   int64
}

// SaveAll has the next Steps write all states that are older than their events, until Saved is true. A new owner
// then replays nothing before the offset lost.
func (s Owner) SaveAll(lost int64) { s.point.urgent, s.point.lost = true, max(s.point.lost, lost) }

// Saved reports whether the written states contain all events that the shard has read.
func (s Owner) Saved() bool { return s.point.clean() && !s.replayPinned() }

func (c *checkpoint) clean() bool { return !c.running && len(c.dirty) == 0 }

// MarkDirty marks the written state of j as older than its events.
func (s *Store) MarkDirty(j *Job) {
	s.point.changes++
	if !j.dirty {
		j.dirty = true
		s.point.dirty = append(s.point.dirty, j)
	}
}

// noteStateless records that the replay had an event of a job without a state.
func (c *checkpoint) noteStateless(job string) {
	if c.stateless == nil {
		c.stateless = map[string]bool{}
	}
	c.stateless[job] = true
}

// replayPinned reports whether the replay had events of a job whose state cannot
// be read. No checkpoint includes these events, so the replay must keep its start
// for an owner that can read the state. It would repeat their runs otherwise.
func (s *Store) replayPinned() bool {
	for job := range s.point.stateless {
		if s.aside[job] == run.ReasonUnreadableState {
			return true
		}
	}
	return false
}

// dueAt returns when the round continues or the next one begins, or zero if there is nothing to
// write.
func (c *checkpoint) dueAt() time.Time {
	switch {
	case c.clean():
		return time.Time{}
	case c.urgent, c.changes >= checkpointEvents:
		return c.began
	case c.running:
		written := c.size - len(c.round)
		return c.began.Add(checkpointSpread * time.Duration(written) / time.Duration(c.size))
	}
	return c.began.Add(checkpointEvery)
}

// writeCheckpoint begins a round when it is due, and continues it.
func (s *Store) writeCheckpoint(now time.Time) {
	c := &s.point
	if now.Before(c.began) || c.began.IsZero() {
		c.began = now // the clock was set back, or this is a new owner
	}
	if due := c.dueAt(); !due.IsZero() && !now.Before(due) {
		s.continueRound(now)
	}
	if !c.clean() {
		return
	}
	// Kafka deletes the events of an idle shard. A new owner must not think that it needs them.
	idle := s.Loaded && now.Sub(c.changedAt).Abs() >= checkpointEvery
	moves := idle || c.urgent
	if moves && !s.replayPinned() {
		c.from = s.read
	}
	s.Out.Checkpoint = s.Out.Checkpoint || c.urgent
	c.from, c.urgent = max(c.from, c.lost), false
}

// continueRound writes the next states of a round, and begins one if none is running.
func (s *Store) continueRound(now time.Time) {
	c := &s.point
	if !c.running {
		c.round, c.size, c.dirty = c.dirty, len(c.dirty), nil
		c.running, c.next, c.began, c.changes = true, s.read, now, 0
	}
	for weight := 0; len(c.round) > 0 && weight < checkpointRuns; c.round = c.round[1:] {
		if j := c.round[0]; j.dirty && s.jobs[j.Name] == j {
			s.Open(j)
			weight += 1 + len(j.State.Active)
			s.writeState(j)
		}
	}
	if len(c.round) == 0 {
		c.running, c.round = false, nil
		if !s.replayPinned() {
			c.from = c.next
		}
		s.Out.Checkpoint = true
	}
}

// writeState adds the state of j to the transaction of this Step.
func (s *Store) writeState(j *Job) {
	j.dirty = false
	j.State.TidyClock()
	j.State.Step, j.State.Read = s.step, s.read
	written := jobstate.Snapshot(*j.State)
	if s.knowsZone(j) {
		j.NoteZone()
		written.Zone = j.State.Zone
		written.AddPlaceholders(s.repeatedByRollback(j))
	}
	s.Out.States = append(s.Out.States, written)
	s.Close(j)
}
