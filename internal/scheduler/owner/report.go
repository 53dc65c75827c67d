package owner

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/ownership"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/scheduler/metrics"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// The functions in this file tell the metrics, the log and the status what an owner has done. None of them changes a decision.

// lateStartsFor is how long the gauge of late starts counts one.
const lateStartsFor = 10 * time.Minute

// reportCommitted counts and logs effects that are safely in the log, and passes their events to OnEvent, if that is set.
// The committer calls it after each step whose commit has not failed. If a run waits for a worker, it also makes
// sure that the cluster's queue exists, because no worker could start without it.
func reportCommitted(p *process.Process, x *transaction, effects *shard.Effects) {
	if x.committed {
		p.Metrics.Committed.SetToCurrentTime()
		p.Metrics.Transactions.Observe(x.took.Seconds())
		p.Metrics.TransactionRecords.Observe(float64(len(x.records)))
	}
	p.Metrics.CountEffects(effects)
	for _, d := range effects.Dead {
		logDeadLetter(p.Log, d.Letter)
	}
	for i := range effects.Events {
		ev := &effects.Events[i]
		if ev.Type == run.EventDeferred && run.Reason(ev.Reason).IsObstacle() {
			p.Queues.Ensure(p.Names.Runs(ev.Cluster), ev.Cluster)
		}
		if ev.Type == run.EventClockSetBack && ev.Reason == run.ClockStaysSkipped {
			p.Log.Warn("some due times stay skipped after a clock was ahead. Run them with belfry backfill once they have passed", "job", ev.Job, "from", ev.Due, "to", ev.Through)
		}
		if ev.Type == run.EventLate {
			p.Status.LateStarts.Note(ev, time.Now())
		}
		if p.Options.OnEvent != nil {
			p.Options.OnEvent(*ev)
		}
	}
}

// reportDropped logs the dead letters and notices that were left out of a transaction, and tells the readiness check about
// their topics. The committer calls it after each step, whether or not the commit has succeeded.
func reportDropped(p *process.Process, x *transaction) {
	for _, d := range x.droppedLetters {
		p.Kafka.Refusals.Dropped(d.topic)
		p.Log.Error("cannot add a failure to belfry dead list, because the Kafka topic for that list is missing or not writable. Run `belfry topics create`, or check the rights with `belfry acls`", "what", describeDeadLetter(d.letter), "reason", d.letter.Reason)
	}
	for _, n := range x.droppedNotices {
		p.Metrics.NoticesLost.Inc()
		p.Kafka.Refusals.Dropped(p.Names.Notices())
		p.Log.Error("a notice is lost because the notices topic is missing or not writable. Run `belfry topics create`, or check the rights with `belfry acls`",
			"job", n.Job, "when", n.When, "topic", p.Names.Notices())
	}
}

// logDeadLetter logs a warning for a dead letter after its commit. It leaves out the command's output, because people
// who may not see the job may read the log.
func logDeadLetter(log *slog.Logger, l run.DeadLetter) {
	attrs := []any{"what", describeDeadLetter(l), "reason", l.Reason}
	if l.Run == nil {
		log.Warn("a failure was recorded as a dead letter. Run belfry dead list to see it", attrs...)
		return
	}
	attrs = append(attrs, "why", run.Why(l.Reason, l.Outcome.WithoutOutput()), "see", fmt.Sprintf("belfry explain %.8s", l.Run.ID))
	log.Warn("a run failed, and will not be retried. Run belfry dead list to see it", append([]any{"job", l.Run.Job}, attrs...)...)
}

// describeDeadLetter names the run, the record or the job that a dead letter is about, for the log lines of written and dropped letters.
func describeDeadLetter(l run.DeadLetter) string {
	switch {
	case l.Run != nil:
		return fmt.Sprintf("run %s of %s", l.Run.ID, l.Run.Job)
	case l.Topic != "":
		return fmt.Sprintf("record %d of %s/%d", l.Offset, l.Topic, l.Partition)
	}
	return "job " + string(l.Key)
}

// reportLoaded marks a shard as loaded, so that the next heartbeat lists it, and records how long that took. serve calls
// it once in each term, between the load and the first wait for inputs.
func reportLoaded(p *process.Process, st *status.Shard, core *shard.Shard, took time.Duration) {
	p.Metrics.TakeOvers.Observe(took.Seconds())
	p.Log.Debug("shard loaded", "shard", st.Number, "jobs", core.Jobs(), "took", took.Round(time.Millisecond))
	st.Loaded.Store(true)
	st.Unloaded.Clear()
}

// reportFailedTerm counts and logs the error that has ended a term. The owner calls it before it pauses and takes the shard over again.
func reportFailedTerm(p *process.Process, number int32, err error) {
	if errors.Is(err, errWaitedForClock) { // nothing has failed, and the clock has logged its wait
		return
	}
	class := kafka.Classify(err)
	p.Metrics.GivenUp.WithLabelValues(string(class)).Inc()
	p.Log.Warn("scheduling failed for a group of jobs (shard). It resumes automatically once their state is reloaded from Kafka. If this repeats, run belfry doctor", "shard", number, "class", class, "error", err)
}

// publishUnloaded marks a shard as not loaded, and withdraws the facts that only a loaded core can confirm. The owner
// calls it whenever a term has ended.
func publishUnloaded(st *status.Shard) {
	st.Loaded.Store(false)
	st.Idle.Store(false)
	st.Unloaded.SetIfZero(time.Now())
	st.Size.Set(status.Size{})
	st.Unheard.Set(nil)
	st.ClockWait.Set(member.ClockWait{})
	st.Loss.Set(member.Loss{})
}

// publishStep publishes what the watcher, the heartbeats and the gauges need to know about a shard. The stepper calls it after each commit.
func publishStep(st *status.Shard, state *ownership.State) {
	st.Size.Set(status.Size{Jobs: state.Core.Jobs(), Unfinished: state.Core.Unfinished()})
	st.Unheard.Set(state.Core.Unheard())
	st.Drains.Set(state.Core.Drains())
	st.ClockWait.Set(state.Core.ClockWait())
	st.Loss.Set(state.Written.Loss)
}

// publishGauges publishes a shard's lag, timers, and overdue and waiting runs, for the gauges and the readiness check. The inbox
// calls it with each membership snapshot. Counting the runs visits every job, so the core says when that is due.
func publishGauges(m *metrics.Metrics, st *status.Shard, state *ownership.State) {
	core, now := state.Core, time.Now()
	m.Lag.WithLabelValues(strconv.Itoa(int(st.Number))).Set(float64(state.Intake.Lag()))
	st.Timers.Set(core.Timers(now))
	st.LateStarts.Store(int64(core.LateStarts(now.Add(-lateStartsFor))))
	if core.GaugesAreDue() {
		var unclaimed shard.Overdue
		unclaimed.Runs, unclaimed.Oldest = core.Unclaimed(now.Add(-readiness.GracePeriod))
		st.Runs.Set(status.Runs{Unclaimed: unclaimed, Overdue: core.Overdue(now), Busiest: core.Busiest(), Waiting: core.Waiting()})
	}
}
