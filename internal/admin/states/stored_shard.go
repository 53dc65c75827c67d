package states

import (
	"cmp"
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// restoredAtOnce is how many states without later events are decoded at a time.
const restoredAtOnce = 256

// storedShard has the records of the states of a shard. A decoded state takes several times the memory
// of its record, so it only keeps those decoded that later events change.
type storedShard struct {
	t       *scan.Topics
	config  shard.Config
	core    *shard.Shard
	records map[string][]byte // of the states that core lacks
	aside   map[string]string // the reasons in the shard's record, by job
	events  []run.Logged
}

// newStoredShard returns a shard with the encoded states of one partition. It decodes those of
// locks and drained workers at once, and those of jobs when they are needed.
func newStoredShard(t *scan.Topics, partition int32, records map[string][]byte) *storedShard {
	s := &storedShard{t: t, config: shard.Config{Shard: partition}, records: records, aside: map[string]string{}}
	s.core = shard.New(s.config, nil)
	for key := range records {
		if !namesJob(key) {
			s.restore(key)
		}
	}
	return s
}

// namesJob reports whether a key of the state topic is the name of a job. Locks and
// drained workers are saved in the same way, under special names.
func namesJob(key string) bool {
	_, isLock := run.LockOf(key)
	_, isWorker := run.WorkerOf(key)
	return !isLock && !isWorker
}

// restore decodes the saved state with that name into the shard's core, unless that was done. A
// job whose state is unreadable is set aside, as its scheduler would do.
func (s *storedShard) restore(name string) {
	value := s.records[name]
	delete(s.records, name)
	if len(value) == 0 {
		return
	}
	s.t.CountDecoded()
	st, err := topic.DecodeState(value)
	if err != nil {
		s.core.Step([]shard.Input{shard.SetAside{Job: name, Reason: run.ReasonUnreadableState}}, time.Now())
		return
	}
	s.core.Restore(&st)
}

// addEvent keeps an event that came after the saved states, and decodes the state of its job. The
// event is only replayed in each, because a shard must have all its states first: Restore would
// pack those that a replay has opened, without their changes.
func (s *storedShard) addEvent(e run.Logged) {
	s.restore(e.Event.Job)
	s.events = append(s.events, e)
}

// each replays the events, which begin at the offset from, and calls f for every state of the shard. It
// decodes the states without events a few hundred at a time, and leaves s empty.
func (s *storedShard) each(from int64, f func(*jobstate.JobState)) {
	flush := func() {
		s.core.EndReplay(math.MaxInt64, from)
		s.core.States(func(st jobstate.JobState) {
			st.Aside = cmp.Or(s.aside[st.Job], st.Aside)
			delete(s.aside, st.Job)
			f(&st)
		})
		s.core = shard.New(s.config, nil)
	}
	for i := range s.events {
		s.core.Replay(s.events[i])
	}
	s.events = nil
	flush()
	for name := range s.records {
		s.restore(name)
		if s.core.Jobs() >= restoredAtOnce {
			flush()
		}
	}
	flush()
	for name, reason := range s.aside {
		f(&jobstate.JobState{Job: name, Aside: reason})
	}
}
