package scheduler

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// signalHeader marks signals, the only records with a header that a shard writes. A shard does not
// decode the other events that it has written itself.
const signalHeader = "signal"

// commit writes the effects in one transaction, with the positions up to which
// the topics were read, unless the intake carries them into a later one.
func (t *term) commit(ctx context.Context, effects shard.Effects) error {
	record, news := t.record()
	commits := t.intake.Commits(&effects, news || t.canSendUnsent(ctx), t.clock())
	if !commits {
		t.recordEffects(effects)
		return nil
	}
	var x transaction
	if err := t.encode(&x, &effects); err != nil {
		return err
	}
	unsentChanged, err := t.sendSignals(ctx, &x, effects.Signals)
	if err != nil {
		return err
	}
	writesRecord := news || unsentChanged || t.intake.Positions(&effects)
	if writesRecord {
		if err := t.encodeRecord(&x, record); err != nil {
			return err
		}
	}
	began := time.Now()
	if err := t.transact(ctx, &x); err != nil {
		return err
	}
	t.intake.Committed(&effects, t.clock())
	if writesRecord {
		t.written, t.recordChanged = *record, false
	}
	t.metrics.committed.SetToCurrentTime()
	t.metrics.transactions.Observe(time.Since(began).Seconds())
	t.metrics.transactionRecords.Observe(float64(len(x.records)))
	t.recordEffects(effects)
	return nil
}

// encode fills x with the effects other than signals. It marks runs that cannot be enqueued as
// refused. The core learns of these after the commit.
func (t *term) encode(x *transaction, effects *shard.Effects) error {
	if err := t.encodeRuns(x, effects.Enqueue); err != nil {
		return err
	}
	var failed error
	add := func(name string, p int32, job, key string, value []byte, err error) {
		if err != nil && failed == nil {
			failed = fmt.Errorf("encoding a record of %s: %w", name, err)
		}
		x.add(name, p, job, key, value)
	}
	names := t.o.Names
	events, state := names.Events(), names.State()
	for i := range effects.Events {
		ev := &effects.Events[i]
		value, err := topic.EncodeEvent(*ev)
		add(events, t.shard, ev.Job, ev.Job, value, err)
	}
	for _, c := range effects.Control {
		value, err := topic.EncodeControl(c)
		add(names.Control(), topic.ControlPartition(c.Cluster, t.controls), "", topic.ControlKey(&c), value, err)
	}
	for _, d := range effects.Dead {
		name, p, key := t.deadLetterTarget(d)
		if t.refused.isMuted(name) {
			t.o.Kafka.Refusals.Dropped(name)
			t.o.Log.Error("cannot add a failure to belfry dead list, because the Kafka topic for that list is missing or not writable. Run `belfry topics create`, or check the rights with `belfry acls`", "what", describeDeadLetter(d.Letter), "reason", d.Letter.Reason)
			continue
		}
		value, err := topic.EncodeDeadLetter(d.Letter)
		add(name, p, "", key, value, err)
	}
	for _, n := range effects.Notices {
		count, err := t.queues.partitions(names.Notices(), n.Cluster)
		if err != nil {
			return err
		}
		if count == 0 || t.refused.isMuted(names.Notices()) {
			t.metrics.noticesLost.Inc()
			t.o.Kafka.Refusals.Dropped(names.Notices())
			t.o.Log.Error("a notice is lost because the notices topic is missing or not writable. Run `belfry topics create`, or check the rights with `belfry acls`",
				"job", n.Job, "when", n.When, "topic", names.Notices())
			continue
		}
		value, err := topic.EncodeNotice(n)
		add(names.Notices(), topic.Partition(n.Job, count), n.Job, n.Job, value, err)
	}
	for _, st := range effects.States {
		value, err := topic.EncodeState(st)
		add(state, t.shard, st.Job, st.Job, value, err)
	}
	for _, job := range effects.Forget {
		add(state, t.shard, job, job, nil, nil)
	}
	timers := names.TimerState()
	topic.EncodeTimers(effects, func(key string, value []byte, err error) { add(timers, t.shard, "", key, value, err) })
	return failed
}

// encodeRecord adds the shard's record to x.
func (t *term) encodeRecord(x *transaction, record *topic.ShardRecord) error {
	value, err := topic.EncodeShard(*record)
	if err != nil {
		return fmt.Errorf("encoding the shard's record: %w", err)
	}
	x.add(t.o.Names.State(), t.shard, "", topic.ShardKey, value)
	return nil
}

// encodeRuns adds the records that put runs on their queues. It notes in each other run why
// that is impossible.
func (t *term) encodeRuns(x *transaction, runs []shard.Enqueue) (err error) {
	var name string
	var partitions int32
	var offline []int32
	for i := range runs {
		q := &runs[i]
		if i == 0 || q.Queue != runs[i-1].Queue || q.Run.Cluster != runs[i-1].Run.Cluster {
			if name = t.o.Names.Runs(q.Run.Cluster); q.Queue == run.QueueRetries {
				name = t.o.Names.Retries(q.Run.Cluster)
			}
			if partitions, err = t.queues.partitions(name, q.Run.Cluster); err != nil {
				return err
			}
			offline = t.queues.offlinePartitions(name)
		}
		if partitions == 0 {
			q.Refused = run.ReasonNoQueue
			continue
		}
		value, err := topic.EncodeRun(q.Run)
		if err != nil || len(value) > topic.MaxRecord {
			q.Refused = run.ReasonOversized
			continue
		}
		p := q.Partition
		if p == placement.AnyPartition || p >= partitions {
			p = topic.Partition(string(q.Run.ID), partitions)
		}
		x.add(name, nextOnline(p, partitions, offline), q.Run.Job, string(q.Run.ID), value)
	}
	return nil
}

// record returns the current record of the shard. news is true if it must be written, as when it lists
// other jobs as set aside than the record in the log. The list is in this
// record because the state of such a job may not be writable.
func (t *term) record() (record *topic.ShardRecord, news bool) {
	read := t.intake.Read
	record = &topic.ShardRecord{
		Shard: t.shard, Owner: t.o.Name, Incarnation: t.incarnation, At: time.Now().UTC(),
		Jobs: read.Jobs, Commands: read.Commands, Events: read.Events, Replay: t.core.ReplayFrom(), ReplayMoves: true,
		Gaps: t.written.Gaps, Loss: t.written.Loss,
	}
	jobs, more := t.core.Aside(topic.MaxListed)
	for _, a := range jobs {
		record.Aside = append(record.Aside, topic.Aside{Job: a.Job, Reason: a.Reason})
	}
	record.AsideMore = more
	return record, t.recordChanged || more != t.written.AsideMore || !slices.Equal(record.Aside, t.written.Aside)
}

// deadLetterTarget returns the topic, partition and key for a dead letter. It uses the
// topic of the cluster, or the common one if that does not exist or may not be
// written.
func (t *term) deadLetterTarget(d shard.Dead) (name string, p int32, key string) {
	name, key = t.o.Names.Dead(), topic.DeadKey(&d.Letter)
	if own := t.o.Names.DeadOf(d.Cluster); d.Cluster != "" && !t.refused.isMuted(own) {
		if n, err := t.queues.partitions(own, d.Cluster); err == nil && n > 0 {
			name, p = own, topic.Partition(key, n)
		}
	}
	return name, p, key
}

// recordEffects counts and logs the committed effects.
func (t *term) recordEffects(effects shard.Effects) {
	now := time.Now()
	for i := range effects.Enqueue {
		q := &effects.Enqueue[i]
		t.metrics.enqueued.WithLabelValues(t.metrics.clusters.label(q.Run.Cluster), q.Run.Trigger.Label()).Inc()
		if q.Run.Trigger == run.TriggerSchedule && q.Run.Attempt == 1 {
			t.metrics.staged.Observe(q.Run.NotBefore.Sub(now).Seconds())
		}
		if q.Run.Hops > 0 {
			t.metrics.placedAnew.Inc()
		}
	}
	for _, d := range effects.Dead {
		t.metrics.deadLetters.Inc()
		t.logDeadLetter(d.Letter)
	}
	for _, n := range effects.Notices {
		t.metrics.notices.WithLabelValues(string(n.When)).Inc()
	}
	for _, result := range effects.TimerResults {
		t.metrics.timers.WithLabelValues(string(result)).Inc()
	}
	for _, ev := range effects.Succeeded {
		if ev.Parent != "" {
			continue
		}
		t.metrics.ended.WithLabelValues(t.metrics.clusters.label(ev.Cluster), string(run.StateSucceeded)).Inc()
	}
	for i := range effects.Events {
		ev := &effects.Events[i]
		if ev.Type == run.EventDeferred && run.Reason(ev.Reason).IsObstacle() {
			t.queues.ensure(t.o.Names.Runs(ev.Cluster), ev.Cluster)
		}
		t.count(ev)
		if t.o.OnEvent != nil {
			t.o.OnEvent(*ev)
		}
	}
}

// logDeadLetter leaves out what the command wrote, because other people may read the log.
func (t *term) logDeadLetter(l run.DeadLetter) {
	attrs := []any{"what", describeDeadLetter(l), "reason", l.Reason}
	if l.Run == nil {
		t.o.Log.Warn("a failure was recorded as a dead letter. Run belfry dead list to see it", attrs...)
		return
	}
	attrs = append(attrs, "why", run.Why(l.Reason, l.Outcome.WithoutOutput()), "see", fmt.Sprintf("belfry explain %.8s", l.Run.ID))
	t.o.Log.Warn("a run failed, and will not be retried. Run belfry dead list to see it", append([]any{"job", l.Run.Job}, attrs...)...)
}

// describeDeadLetter describes the subject of a dead letter.
func describeDeadLetter(l run.DeadLetter) string {
	switch {
	case l.Run != nil:
		return fmt.Sprintf("run %s of %s", l.Run.ID, l.Run.Job)
	case l.Topic != "":
		return fmt.Sprintf("record %d of %s/%d", l.Offset, l.Topic, l.Partition)
	}
	return "job " + string(l.Key)
}

// skipLabel returns the reason under which the metrics count ev as skipped due times, or "". Whatever a hold
// costs is missed, so that DueTimesMissed fires for a forgotten one.
func skipLabel(ev *run.Event) string {
	reason := run.Reason(ev.Reason)
	ends := ev.Type == run.EventSkipped || ev.Type == run.EventEnded
	switch {
	case !ends, ev.Parent != "": // its parent counts
		return ""
	case ev.LostInHold, reason.Is(run.ReasonHeld):
		return run.ReasonMissed
	case ev.Type == run.EventSkipped:
		return run.ReasonLabel(ev.Reason)
	case reason == run.ReasonMissed, ev.State == run.StateSkipped && reason.Is(run.ReasonHostsMissed): // it had waited for a worker
		return run.ReasonMissed
	}
	return ""
}

func (t *term) count(ev *run.Event) {
	if reason := skipLabel(ev); reason != "" {
		t.metrics.skipped.WithLabelValues(reason).Add(float64(max(ev.Count, 1)))
	}
	switch ev.Type {
	case run.EventEnded:
		if ev.Parent != "" { // its parent counts
			return
		}
		t.metrics.ended.WithLabelValues(t.metrics.clusters.label(ev.Cluster), ev.State.Label()).Inc()
	case run.EventRetrying:
		t.metrics.retries.Inc()
	case run.EventLost:
		t.metrics.lost.Inc()
	case run.EventRecalling:
		t.metrics.recalls.Inc()
	case run.EventLate:
		t.metrics.countLate(ev)
		t.late.note(ev, time.Now())
	case run.EventSkipped, run.EventEnqueued, run.EventDeferred, run.EventWithdrawn, run.EventDiscarded, run.EventMarked, run.EventClockSetBack, run.EventSignal, run.EventBackfill, run.EventClaimed, run.EventStarting,
		run.EventFinished, run.EventReturned, run.EventDropped:
	}
}
