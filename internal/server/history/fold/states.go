package fold

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// stateRecord is the part of a job's state that is read. It is empty if the
// state was removed.
type stateRecord struct {
	details stateDetails
	created run.Creation
	lock    *jobstate.LockState
	through time.Time // the newest decided due time
	rewound bool      // through was moved back
}

// state handles a record of the state topic.
func (b *batch) state(r *model.Record) error {
	name := string(r.Key)
	switch {
	case name == topic.ShardKey:
		s, err := topic.DecodeShard(r.Value)
		if err == nil {
			err = topic.CheckShardPartition(r.Place(), s)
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

func (b *batch) jobState(r *model.Record, name string) error {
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
	record := stateRecord{details: stateDetailsOf(&s), created: s.Created, lock: s.Lock, through: s.Through, rewound: s.Rewound()}
	record.details.unreadable = err != nil
	b.states = append(b.states, logged[stateRecord]{record, r})
	return err
}

func (b *batch) writeStates() {
	for i := range b.states {
		b.writeState(&b.states[i].value, b.states[i].at)
	}
	for partition, s := range b.shards {
		b.setAside(partition, &s)
		for _, g := range s.value.Gaps {
			b.w.noteGap("", g.From, g.To, g.Reason)
		}
	}
}

func (b *batch) writeState(s *stateRecord, at *model.Record) {
	key := string(at.Key)
	if name, isLock := run.LockOf(key); isLock {
		b.storeLock(name, s.lock)
		return
	}
	if _, isWorker := run.WorkerOf(key); isWorker {
		return
	}
	id := b.w.ensureJob(key)
	b.w.decided(id, s.through, s.rewound)
	b.storeCreation(id, s.created, at)
	b.storeDetails(id, &s.details, at)
}

// decided notes the newest decided due time of a job. The event about it may be gone:
// the log keeps events for a month, and a job can be due once a year.
func (w *Writer) decided(id int64, through time.Time, rewound bool) {
	if through.IsZero() {
		return
	}
	s := w.LoadSummary(id)
	if model.Micros(through) <= s.Newest && !rewound {
		return
	}
	s.Newest = model.Micros(through)
	w.changed[id] = s
}

// setAside writes which jobs of a shard are set aside, if this changed.
func (b *batch) setAside(partition int32, s *logged[topic.ShardRecord]) {
	list := fmt.Sprint(s.value.Aside)
	if known, ok := b.w.aside[partition]; ok && known == list {
		return
	}
	b.w.Exec("UPDATE jobs SET aside = '', aside_by = NULL WHERE aside_by = ?", partition)
	for _, a := range s.value.Aside {
		if _, isLock := run.LockOf(a.Job); isLock {
			continue
		}
		id := b.w.ensureJob(a.Job)
		b.w.Exec("UPDATE jobs SET aside = ?, aside_by = ? WHERE id = ?", a.Reason, partition, id)
		b.publish(model.Change{Kind: model.KindJob, Job: a.Job}, s.at)
	}
	b.w.aside[partition] = list
}
