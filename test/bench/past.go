package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// Of a past's runs, one in failEvery fails with a dead letter and a notice, and one in retryEvery succeeds at its second
// attempt. Every tenth failure is discarded, with an audit record. One in rareEvery fails with the exit code 3.
// The numbers are prime, so that each job has its share.
const failEvery, retryEvery, rareEvery = 101, 499, 100_003

// past describes the runs that an installation has had.
type past struct {
	name     string
	schedule string
	every    time.Duration
	rounds   int // of runs, one for each job
	runs     int
	end      time.Time // the last due time
}

// pastsOf returns a busy day and a quiet month with about that many runs. The month fits into Kafka's retention.
func pastsOf(runs int) []past {
	return []past{
		{name: "day", schedule: "* * * * *", every: time.Minute, rounds: 23 * 60, runs: runs},
		{name: "month", schedule: "0 * * * *", every: time.Hour, rounds: 29 * 24, runs: runs},
	}
}

func (p *past) jobs() int { return (p.runs + p.rounds - 1) / p.rounds }

func (p *past) job(i int) job.Job {
	j := job.Default()
	j.Name, j.Schedule, j.Cluster, j.Timezone = fmt.Sprintf("job-%d", i), p.schedule, "cluster-a", "UTC"
	j.Command, j.Labels = []string{"/bin/echo", "done"}, map[string]string{"team": fmt.Sprint("team-", i%10)}
	return j.WithDefaults()
}

func (p *past) due(round int) time.Time { return p.end.Add(-time.Duration(p.rounds-1-round) * p.every) }

// oldRun returns a run from the beginning, which no state remembers.
func (p *past) oldRun() run.ID { return run.NewID(p.job(1).Name, p.due(p.rounds/10), "") }

// pastWriter writes the records that schedulers, workers and users would have left.
type pastWriter struct {
	produce func(*kgo.Record)
	in      *installation
	written *kgo.FirstErrPromise
	failure error
	states  []jobstate.JobState
}

// writePast fills empty topics, and sets p.end.
func (in *installation) writePast(ctx context.Context, p *past) error {
	p.end = time.Now().UTC().Add(-time.Minute).Truncate(p.every)
	w := &pastWriter{in: in, written: kgo.AbortingFirstErrPromise(in.client), states: make([]jobstate.JobState, p.jobs())}
	w.produce = func(r *kgo.Record) { in.client.Produce(ctx, r, w.written.Promise()) }
	for i := range w.states {
		j := p.job(i)
		w.states[i] = jobstate.JobState{Job: j.Name, Version: j.Version()}
		value, err := topic.EncodeJob(topic.Job{AppliedAt: p.due(-1), AppliedBy: "bench", Job: j})
		w.put(in.names.Jobs(), in.shards, j.Name, p.due(-1), value, err)
	}
	for round := range p.rounds {
		for i := range w.states {
			w.run(&w.states[i], p.due(round), round*p.jobs()+i+1)
		}
	}
	if err := errors.Join(w.written.Err(), w.failure); err != nil {
		return err
	}
	return w.checkpoint(ctx)
}

// put writes a record to one of that many partitions, with the time at which it would have been written.
func (w *pastWriter) put(name string, partitions int32, key string, at time.Time, value []byte, err error) {
	w.failure = cmp.Or(w.failure, err)
	r := &kgo.Record{Topic: name, Partition: topic.Partition(key, partitions), Key: []byte(key), Value: value, Timestamp: at}
	w.produce(r)
}

// event writes an event about an attempt. It happens at once after the due time, which keeps the log in order.
func (w *pastWriter) event(r *run.Run, e run.Event) {
	e.Job, e.Run, e.Cluster, e.Due, e.Attempt, e.Fence, e.At = r.Job, r.ID, r.Cluster, r.Due, r.Attempt, r.Fence, r.Due.Add(time.Second)
	e.By, e.Incarnation = cmp.Or(e.By, "scheduler-1"), 1_700_000_000_000_000
	value, err := topic.EncodeEvent(e)
	w.put(w.in.names.Events(), w.in.shards, r.Job, e.At, value, err)
}

// run writes the n-th run of the installation.
func (w *pastWriter) run(st *jobstate.JobState, due time.Time, n int) {
	r := &run.Run{ID: run.NewID(st.Job, due, ""), Job: st.Job, Cluster: "cluster-a", Due: due}
	r.Command = []string{"/bin/echo", "done"}
	state := run.StateDead
	switch {
	case n%rareEvery == 0:
		w.die(r, w.attempt(st, r, 3), n)
	case n%failEvery == 0:
		w.die(r, w.attempt(st, r, 1), n)
	case n%retryEvery == 0:
		w.event(r, run.Event{Type: run.EventRetrying, NotBefore: due, Outcome: w.attempt(st, r, 1)})
		fallthrough
	default:
		state = w.attempt(st, r, 0).State
	}
	st.Recent = append(st.Recent, jobstate.Summary{ID: r.ID, Due: due, State: state, Attempts: r.Attempt, EndedAt: due.Add(time.Second)})
	st.Through, st.Recent = due, st.Recent[max(0, len(st.Recent)-jobstate.MaxRecent):]
}

// attempt writes the events and the output of the next attempt of r.
func (w *pastWriter) attempt(st *jobstate.JobState, r *run.Run, exitCode int) *run.Outcome {
	st.Fence++
	r.Attempt, r.Fence = r.Attempt+1, st.Fence
	worker, text := fmt.Sprint("worker-", r.Fence%4), fmt.Sprintf("processed %d rows for %s\n", r.Fence, r.Job)
	o := &run.Outcome{
		State: run.StateSucceeded, ExitCode: exitCode, StartedAt: r.Due, EndedAt: r.Due.Add(time.Second),
		CPUTime: 3 * time.Millisecond, PeakMemoryBytes: 2 << 20, OutputBytes: int64(len(text)), Tail: text,
	}
	if exitCode != 0 {
		o.State = run.StateFailed
	}
	w.event(r, run.Event{Type: run.EventEnqueued, Trigger: run.TriggerSchedule, NotBefore: r.Due, Version: st.Version})
	w.event(r, run.Event{Type: run.EventClaimed, By: worker})
	w.event(r, run.Event{Type: run.EventStarting, By: worker})
	w.event(r, run.Event{Type: run.EventFinished, By: worker, Outcome: o})
	value, err := topic.EncodeOutput(run.Output{Run: r.ID, Attempt: r.Attempt, Fence: r.Fence, At: o.EndedAt, Stream: "stdout", Data: []byte(text), Last: true})
	w.put(w.in.names.Output(r.Cluster), topic.DefaultQueuePartitions, string(r.ID), o.EndedAt, value, err)
	return o
}

// die writes what follows the last attempt of the n-th run, which has failed.
func (w *pastWriter) die(r *run.Run, o *run.Outcome, n int) {
	names, at := w.in.names, o.EndedAt
	w.event(r, run.Event{Type: run.EventEnded, State: run.StateDead, Reason: run.ReasonAttemptsUsed, Outcome: o})
	value, err := topic.EncodeDeadLetter(run.DeadLetter{At: at, By: "scheduler-1", Reason: run.ReasonAttemptsUsed, Run: r, Outcome: o})
	w.put(names.DeadOf(r.Cluster), 1, r.Job, at, value, err)
	for _, notice := range []run.Notice{
		{Type: run.NoticeTold, When: job.WhenFailed, To: []string{"chat"}, Run: r.ID, Due: r.Due, Outcome: o},
		{Type: run.NoticeDelivered, Target: "chat"},
	} {
		notice.ID, notice.Job, notice.At = string(r.ID), r.Job, at
		value, err = topic.EncodeNotice(notice)
		w.put(names.Notices(), w.in.shards, r.Job, at, value, err)
	}
	if n%10 != 0 {
		return
	}
	w.event(r, run.Event{Type: run.EventDiscarded, State: run.StateDead, AskedBy: "ann"})
	value, err = topic.EncodeAudit(audit.Record{ID: string(r.ID), At: at, By: "ann", Role: access.Admin, Via: access.CLI, Action: audit.RunDiscard, Job: r.Job, Run: r.ID})
	w.put(names.Audit(), 1, r.Job, at, value, err)
}

// checkpoint writes the states with which a scheduler goes on from the end of the past.
func (w *pastWriter) checkpoint(ctx context.Context) error {
	in, now := w.in, time.Now().UTC()
	jobs, errJobs := fetch.EndOffsets(ctx, in.client, in.names.Jobs())
	events, errEvents := fetch.EndOffsets(ctx, in.client, in.names.Events())
	if err := errors.Join(errJobs, errEvents); err != nil {
		return err
	}
	for i := range w.states {
		value, err := topic.EncodeState(w.states[i])
		w.put(in.names.State(), in.shards, w.states[i].Job, now, value, err)
	}
	for shard, end := range events {
		value, err := topic.EncodeShard(topic.ShardRecord{Shard: shard, Jobs: jobs[shard], Events: end, Replay: end, Owner: "scheduler-1", At: now})
		w.failure = cmp.Or(w.failure, err)
		w.produce(&kgo.Record{Topic: in.names.State(), Partition: shard, Key: []byte(topic.ShardKey), Value: value})
	}
	return errors.Join(w.written.Err(), w.failure)
}
