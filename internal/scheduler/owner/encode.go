package owner

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/queues"
)

// transaction collects the records that are committed together, and then tells report.go what became of them.
type transaction struct {
	records []*kgo.Record
	// jobs has, for each record, the job to which it belongs, or "". If Kafka refuses a record, that job is set aside.
	jobs []string
	// These were left out, because their topics are missing or may not be written. Runs must go on without them.
	droppedLetters []droppedLetter
	droppedNotices []run.Notice
	committed      bool
	took           time.Duration
}

// droppedLetter is a dead letter, with the topic to which it could not be written.
type droppedLetter struct {
	letter run.DeadLetter
	topic  string
}

// add appends one record while a transaction is being filled. job is the job to which it belongs, or "". A nil value deletes the key.
func (x *transaction) add(name string, partition int32, job, key string, value []byte) {
	x.records = append(x.records, &kgo.Record{Topic: name, Partition: partition, Key: []byte(key), Value: value})
	x.jobs = append(x.jobs, job)
}

// addEffects encodes all effects of shard number except its signals, each for its topic and partition. The committer calls
// it before the transaction begins. Dead letters and notices whose topics are missing or muted are left out, and kept for the log.
func (x *transaction) addEffects(p *process.Process, number int32, effects *shard.Effects, refused *refusals) error {
	if err := x.addRuns(p, effects.Enqueue); err != nil {
		return err
	}
	var failed error
	add := func(name string, partition int32, job, key string, value []byte, err error) {
		if err != nil && failed == nil {
			failed = fmt.Errorf("encoding a record of %s: %w", name, err)
		}
		x.add(name, partition, job, key, value)
	}
	events, state := p.Names.Events(), p.Names.State()
	for i := range effects.Events {
		ev := &effects.Events[i]
		value, err := topic.EncodeEvent(*ev)
		add(events, number, ev.Job, ev.Job, value, err)
	}
	for _, c := range effects.Control {
		value, err := topic.EncodeControl(c)
		add(p.Names.Control(), topic.ControlPartition(c.Cluster, p.ControlPartitions), "", topic.ControlKey(&c), value, err)
	}
	for _, d := range effects.Dead {
		name, partition, key := deadLetterTarget(p, d, refused)
		if refused.isMuted(name) {
			x.droppedLetters = append(x.droppedLetters, droppedLetter{d.Letter, name})
			continue
		}
		value, err := topic.EncodeDeadLetter(d.Letter)
		add(name, partition, "", key, value, err)
	}
	for _, n := range effects.Notices {
		count, err := p.Queues.Partitions(p.Names.Notices(), n.Cluster)
		if err != nil {
			return err
		}
		if count == 0 || refused.isMuted(p.Names.Notices()) {
			x.droppedNotices = append(x.droppedNotices, n)
			continue
		}
		value, err := topic.EncodeNotice(n)
		add(p.Names.Notices(), topic.Partition(n.Job, count), n.Job, n.Job, value, err)
	}
	for _, st := range effects.States {
		value, err := topic.EncodeState(st)
		add(state, number, st.Job, st.Job, value, err)
	}
	for _, job := range effects.Forget {
		add(state, number, job, job, nil, nil)
	}
	timers := p.Names.TimerState()
	topic.EncodeTimers(effects, func(key string, value []byte, err error) { add(timers, number, "", key, value, err) })
	return failed
}

// addRuns is the part of addEffects that puts each dispatched run on its cluster's queue, in the partition that the core has
// chosen or the next one that is online. If the queue is missing or the run is too large, it sets the run's
// field Refused instead, and the stepper tells the core after the commit.
func (x *transaction) addRuns(p *process.Process, runs []shard.Enqueue) (err error) {
	var name string
	var partitions int32
	var offline []int32
	for i := range runs {
		q := &runs[i]
		if i == 0 || q.Queue != runs[i-1].Queue || q.Run.Cluster != runs[i-1].Run.Cluster {
			name = p.Names.Queue(q.Run.Cluster, q.Queue)
			if partitions, err = p.Queues.Partitions(name, q.Run.Cluster); err != nil {
				return err
			}
			offline = p.Queues.Offline(name)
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
		partition := q.Partition
		if partition == placement.AnyPartition || partition >= partitions {
			partition = topic.Partition(string(q.Run.ID), partitions)
		}
		x.add(name, queues.NextOnline(partition, partitions, offline), q.Run.Job, string(q.Run.ID), value)
	}
	return nil
}

// deadLetterTarget returns where addEffects writes a dead letter. That is the topic of the letter's cluster, or the common
// topic if the cluster has none or its topic may not be written.
func deadLetterTarget(p *process.Process, d shard.Dead, refused *refusals) (name string, partition int32, key string) {
	name, key = p.Names.Dead(), topic.DeadKey(&d.Letter)
	if own := p.Names.DeadOf(d.Cluster); d.Cluster != "" && !refused.isMuted(own) {
		if n, err := p.Queues.Partitions(own, d.Cluster); err == nil && n > 0 {
			name, partition = own, topic.Partition(key, n)
		}
	}
	return name, partition, key
}
