package history

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// maxDefinitions is the maximum number of definitions kept for each job.
const maxDefinitions = 200

// maxSearch is the maximum length of the text by which a job can be found.
const maxSearch = 4 << 10

// job stores a definition. An unreadable definition removes the job, as it does
// in schedulers.
func (b *batch) job(r *Record) error {
	if r.Value == nil {
		if b.checkPartition(r, string(r.Key)) == nil { // otherwise it removes a copy in the wrong partition
			b.defined = append(b.defined, logged[topic.Job]{at: r})
		}
		return nil
	}
	j, err := topic.DecodeJob(r.Value)
	if err == nil {
		err = b.checkPartition(r, j.Job.Name)
	}
	if err != nil {
		if b.checkPartition(r, string(r.Key)) == nil {
			b.defined = append(b.defined, logged[topic.Job]{at: r})
		}
		return err
	}
	b.defined = append(b.defined, logged[topic.Job]{*j, r})
	return nil
}

func (b *batch) writeDefinitions(ctx context.Context) error {
	for i := range b.defined {
		if err := b.define(ctx, &b.defined[i]); err != nil {
			return fmt.Errorf("folding a definition of job %s: %w", b.defined[i].at.Key, err)
		}
	}
	return nil
}

func (b *batch) define(ctx context.Context, d *logged[topic.Job]) error {
	name, w := string(d.at.Key), b.w
	id, err := w.jobID(ctx, name)
	if err != nil {
		return err
	}
	var digest, version any
	j := &d.value.Job
	if j.Name == "" { // schedulers repeat a tombstone, see mutate.RenewOverrides
		var removed bool
		if _, err := w.first(ctx, "SELECT digest IS NULL FROM definitions WHERE job = ? ORDER BY offset DESC LIMIT 1", []any{id}, &removed); err != nil || removed {
			return err
		}
	}
	applied := d.at.At
	if j.Name != "" {
		if !d.value.AppliedAt.IsZero() {
			applied = d.value.AppliedAt
		}
		body, err := topic.EncodeJob(topic.Job{Job: *j})
		if err != nil {
			return err
		}
		digest, version = j.Digest(), j.Version()
		if err := w.exec(ctx, "INSERT OR IGNORE INTO contents (digest, body) VALUES (?, ?)", digest, body); err != nil {
			return err
		}
	}
	if err := w.exec(ctx, "REPLACE INTO definitions (job, offset, applied, by, digest, version) VALUES (?, ?, ?, ?, ?, ?)",
		id, d.at.Offset, micros(applied), d.value.AppliedBy, digest, version); err != nil {
		return err
	}
	if err := w.exec(ctx, `DELETE FROM definitions WHERE job = ? AND offset <=
		(SELECT offset FROM definitions WHERE job = ? ORDER BY offset DESC LIMIT 1 OFFSET ?)`, id, id, maxDefinitions); err != nil {
		return err
	}
	if err := w.exec(ctx, "UPDATE jobs SET digest = ?, cluster = ?, search = ?, applied = ?, paused = (paused & 2) | ? WHERE id = ?",
		digest, j.Cluster, searched(j), micros(applied), j.Paused, id); err != nil {
		return err
	}
	if err := w.label(ctx, id, j); err != nil {
		return err
	}
	delete(w.plans, id)
	b.publish(Change{Kind: KindJob, Job: name, Cluster: j.Cluster}, d.at)
	_, err = w.dirtySummary(ctx, id)
	return err
}

func (w *writer) label(ctx context.Context, id int64, j *job.Job) error {
	if err := w.exec(ctx, "DELETE FROM labels WHERE job = ?", id); err != nil {
		return err
	}
	for name, value := range j.Labels {
		if err := w.exec(ctx, "INSERT INTO labels (name, value, job) VALUES (?, ?, ?)", name, value, id); err != nil {
			return err
		}
	}
	return nil
}

// searched returns the text by which a job can be found.
func searched(j *job.Job) string {
	if j.Name == "" {
		return ""
	}
	return cut(admin.SearchText(j), maxSearch)
}

// folded returns text for searches that ignore case.
func folded(s string) string { return strings.ToLower(s) }

// planned contains when a job is due.
type planned struct {
	times   *schedule.Schedule // nil if the job only runs on request
	applied int64
	jitter  time.Duration
}

// overdue returns when the next due time after the newest decided one should
// itself have been decided, or 0.
func (p *planned) overdue(newest int64) int64 {
	if p.times == nil {
		return 0
	}
	next, ok := p.times.Next(instant(max(newest, p.applied)))
	if !ok {
		return 0
	}
	return micros(next.Add(p.jitter))
}

// plan returns when a job is due.
func (w *writer) plan(ctx context.Context, id int64) (*planned, error) {
	if p := w.plans[id]; p != nil {
		return p, nil
	}
	p := &planned{}
	var body []byte
	known, err := w.first(ctx, "SELECT applied, body FROM jobs JOIN contents USING (digest) WHERE id = ?", []any{id}, &p.applied, &body)
	if err != nil {
		return nil, fmt.Errorf("reading a definition: %w", err)
	}
	if known {
		j, err := definitionOf(body)
		if err != nil {
			return nil, err
		}
		p.jitter = j.Jitter
		// Invalid definitions have no due times.
		p.times, _ = w.times.Schedule(&j)
	}
	w.plans[id] = p
	return p, nil
}

// stateRecord is the part of a job's state that is read. It is empty if the
// state was removed.
type stateRecord struct {
	roster     rosterRow
	timers     *jobstate.TimerState
	backlog    timerBacklog
	lock       *jobstate.LockState
	paused     bool
	holds      jobstate.Holds
	notInTime  bool
	verdict    verdict
	unreadable bool      // schedulers set the job aside
	through    time.Time // the newest decided due time
	rewound    bool      // through was moved back
	blocked    *jobstate.Blocked
}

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
	_, notInTime := health.Overdue(&s)
	b.states = append(b.states, logged[stateRecord]{stateRecord{
		paused: s.Paused, holds: s.Holds, notInTime: notInTime, unreadable: err != nil, through: s.Through, rewound: s.Rewound(), blocked: s.Links.Blocked(), roster: rosterRowOf(&s), lock: s.Lock, timers: s.Timers,
		backlog: timerBacklog{s.UnstartedTimers(), s.Timers.WhyDueWait()}, verdict: verdictOf(&s),
	}, r})
	return err
}

func (b *batch) writeStates(ctx context.Context) error {
	for _, s := range b.states {
		if name, isLock := run.LockOf(string(s.at.Key)); isLock {
			if err := b.storeLock(ctx, name, s.value.lock); err != nil {
				return err
			}
			continue
		}
		if _, isWorker := run.WorkerOf(string(s.at.Key)); isWorker {
			continue
		}
		id, err := b.w.jobID(ctx, string(s.at.Key))
		if err != nil {
			return err
		}
		asked, aside := 0, ""
		if s.value.paused {
			asked = 2
		}
		if s.value.unreadable {
			aside = run.ReasonUnreadableState
		}
		// Shards do not list jobs with an unreadable state, so these have no aside_by.
		changed, err := b.w.change(ctx, `UPDATE jobs SET paused = (paused & 1) | ?1, aside = iif(aside_by IS NULL, ?2, aside)
			WHERE id = ?3 AND ((paused & 2) <> ?1 OR aside_by IS NULL AND aside <> ?2)`, asked, aside, id)
		if err != nil {
			return fmt.Errorf("storing the state of job %s: %w", s.at.Key, err)
		}
		if n, err := changed.RowsAffected(); err == nil && n > 0 {
			b.publish(Change{Kind: KindJob, Job: string(s.at.Key)}, s.at)
		}
		if err := cmp.Or(b.w.decided(ctx, id, s.value.through, s.value.rewound), b.storeBlocked(ctx, s.value.blocked, s.at), b.storeNotInTime(ctx, s.value.notInTime, s.at),
			b.storeRoster(ctx, s.value.roster, s.at), b.storeTimers(ctx, s.value.timers, s.at), b.storeVerdict(ctx, s.value.verdict, s.at),
			b.storeTimerBacklog(ctx, s.value.backlog, s.at), b.storeHolds(ctx, s.value.holds, s.at)); err != nil {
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

// definitionOf decodes a definition from the table contents.
func definitionOf(body []byte) (job.Job, error) {
	r, err := topic.DecodeJob(body)
	if err != nil {
		return job.Job{}, fmt.Errorf("reading a definition: %w", err)
	}
	return r.Job, nil
}
