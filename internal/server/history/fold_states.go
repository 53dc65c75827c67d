package history

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// stateRecord is the part of a job's state that is read. It is empty if the
// state was removed.
type stateRecord struct {
	details stateDetails
	lock    *jobstate.LockState
	through time.Time // the newest decided due time
	rewound bool      // through was moved back
}

// stateDetails has what a state adds to the tables beside runs. Most states add nothing.
type stateDetails struct {
	roster     rosterRow
	timers     *jobstate.TimerState
	backlog    timerBacklog
	paused     bool
	holds      jobstate.Holds
	notInTime  bool
	verdict    verdict
	unreadable bool // schedulers set the job aside
	blocked    *jobstate.Blocked
}

func stateDetailsOf(s *jobstate.JobState) stateDetails {
	_, notInTime := health.Overdue(s)
	return stateDetails{
		roster:    rosterRowOf(s),
		timers:    s.Timers,
		backlog:   timerBacklog{s.UnstartedTimers(), s.Timers.WhyDueWait()},
		paused:    s.Paused,
		holds:     s.Holds,
		notInTime: notInTime,
		verdict:   verdictOf(s),
		blocked:   s.Links.Blocked(),
	}
}

func (d *stateDetails) isZero() bool { return reflect.ValueOf(d).Elem().IsZero() }

// state handles a record of the state topic.
func (b *batch) state(r *Record) error {
	name := string(r.Key)
	switch {
	case name == topic.ShardKey:
		s, err := topic.DecodeShard(r.Value)
		if err == nil {
			err = topic.CheckShardPartition(r.place(), s)
		}
		if err != nil {
			return err
		}
		if b.shards == nil {
			b.shards = map[int32]logged[topic.ShardRecord]{}
		}
		b.shards[r.Partition] = logged[topic.ShardRecord]{s, r}
	case topic.IsJobKey(name):
		return b.jobState(r, name)
	}
	return nil
}

func (b *batch) jobState(r *Record, name string) error {
	err := b.checkPartition(r, name)
	if len(r.Value) == 0 {
		if err == nil { // otherwise it removes a copy in the wrong partition
			b.states = append(b.states, logged[stateRecord]{at: r})
		}
		return nil
	}
	if err != nil {
		return err
	}
	s, err := topic.DecodeState(r.Value)
	record := stateRecord{details: stateDetailsOf(&s), lock: s.Lock, through: s.Through, rewound: s.Rewound()}
	record.details.unreadable = err != nil
	b.states = append(b.states, logged[stateRecord]{record, r})
	return err
}

func (b *batch) writeStates(ctx context.Context) error {
	for i := range b.states {
		if err := b.writeState(ctx, &b.states[i].value, b.states[i].at); err != nil {
			return err
		}
	}
	for partition, s := range b.shards {
		if err := b.setAside(ctx, partition, &s); err != nil {
			return fmt.Errorf("storing the jobs set aside: %w", err)
		}
		for _, g := range s.value.Gaps {
			if err := b.w.noteGap(ctx, "", g.From, g.To, g.Reason); err != nil {
				return fmt.Errorf("storing a gap in the events: %w", err)
			}
		}
	}
	return nil
}

func (b *batch) writeState(ctx context.Context, s *stateRecord, at *Record) error {
	key := string(at.Key)
	if name, isLock := run.LockOf(key); isLock {
		return b.storeLock(ctx, name, s.lock)
	}
	if _, isWorker := run.WorkerOf(key); isWorker {
		return nil
	}
	id, err := b.w.jobID(ctx, key)
	if err != nil {
		return err
	}
	if err := b.w.decided(ctx, id, s.through, s.rewound); err != nil {
		return err
	}
	// A checkpoint after a burst has the states of all its jobs, and each would take eight statements that find no row.
	hasNoDetails := s.details.isZero()
	if hasNoDetails && b.w.withoutDetails[id] {
		return nil
	}
	b.w.withoutDetails[id] = hasNoDetails
	return b.storeDetails(ctx, id, &s.details, at)
}

func (b *batch) storeDetails(ctx context.Context, id int64, d *stateDetails, at *Record) error {
	asked, aside := 0, ""
	if d.paused {
		asked = 2
	}
	if d.unreadable {
		aside = run.ReasonUnreadableState
	}
	// Shards do not list jobs with an unreadable state, so these have no aside_by.
	const update = `UPDATE jobs SET paused = (paused & 1) | ?1, aside = iif(aside_by IS NULL, ?2, aside)
		WHERE id = ?3 AND ((paused & 2) <> ?1 OR aside_by IS NULL AND aside <> ?2)`
	return cmp.Or(
		b.changeJob(ctx, at, update, asked, aside, id),
		b.storeBlocked(ctx, d.blocked, at),
		b.storeNotInTime(ctx, d.notInTime, at),
		b.storeRoster(ctx, d.roster, at),
		b.storeTimers(ctx, d.timers, at),
		b.storeVerdict(ctx, d.verdict, at),
		b.storeTimerBacklog(ctx, d.backlog, at),
		b.storeHolds(ctx, d.holds, at),
	)
}

// decided notes the newest decided due time of a job. The event about it may be gone:
// the log keeps events for a month, and a job can be due once a year.
func (w *writer) decided(ctx context.Context, id int64, through time.Time, rewound bool) error {
	if through.IsZero() {
		return nil
	}
	s, err := w.loadSummary(ctx, id)
	if err != nil {
		return err
	}
	if micros(through) <= s.newest && !rewound {
		return nil
	}
	s.newest = micros(through)
	w.changed[id] = s
	return nil
}

// setAside writes which jobs of a shard are set aside, if this changed.
func (b *batch) setAside(ctx context.Context, partition int32, s *logged[topic.ShardRecord]) error {
	list := fmt.Sprint(s.value.Aside)
	if known, ok := b.w.aside[partition]; ok && known == list {
		return nil
	}
	if err := b.w.exec(ctx, "UPDATE jobs SET aside = '', aside_by = NULL WHERE aside_by = ?", partition); err != nil {
		return err
	}
	for _, a := range s.value.Aside {
		if _, isLock := run.LockOf(a.Job); isLock {
			continue
		}
		id, err := b.w.jobID(ctx, a.Job)
		if err != nil {
			return err
		}
		if err := b.w.exec(ctx, "UPDATE jobs SET aside = ?, aside_by = ? WHERE id = ?", a.Reason, partition, id); err != nil {
			return err
		}
		b.publish(Change{Kind: KindJob, Job: a.Job}, s.at)
	}
	b.w.aside[partition] = list
	return nil
}
