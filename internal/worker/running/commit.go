package running

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// commit carries out an attempt whose executor writes its action and its `finished` event in one Kafka
// transaction. execute calls it for jobs that send a message. Once the commit has been sent, the loop gets
// Committed instead of Exited, because the worker must not write a second `finished`. Package message says why
// the action takes effect once.
func (u *Runner) commit(ctx context.Context, r run.Run, a executor.Attempt) {
	finished := func(o run.Outcome) run.Event {
		ev, _, _ := u.cfg.Self.Author().Report(claim.SendFinished{Run: r, Outcome: o}, time.Now())
		return ev
	}
	stream := executor.NewStream(executor.Limits{}, u.cfg.Output.Attempt(r).Send)
	logged := u.outputLog(&r)
	outcome, submitted := u.cfg.Executors[r.Kind()].(executor.Committer).Commit(ctx, a, executor.Transaction{
		Finished: func(o run.Outcome) executor.Record {
			record := u.cfg.Reporter.Record(finished(o), r.Shard)
			return executor.Record{Topic: record.Topic, Partition: record.Partition, Key: record.Key, Value: record.Value}
		},
		Written:   func() { u.cfg.Inbox.Send(claim.Written{Key: r.Key()}) },
		MayCommit: func() bool { return u.mayCommit(r.Key()) },
	}, alsoTo(logged, stream.Output))
	logged.Flush()
	stream.Close(&outcome)
	if !submitted {
		u.ended(r, outcome)
		return
	}
	if outcome.State == run.StateSucceeded { // otherwise only the shard learns how it ended
		ev := finished(outcome)
		u.cfg.Metrics.CountEvent(ev)
		u.cfg.Metrics.RunSeconds.Observe(outcome.EndedAt.Sub(outcome.StartedAt).Seconds())
		u.cfg.OnEvent(ev, r)
	}
	u.exportSpan(&r, &outcome)
	u.cfg.Inbox.Send(claim.Committed{Key: r.Key()})
}

// mayCommit reports whether the transaction of a run may be committed. The executor calls it when its records
// are written, just before the commit. It blocks until the loop has checked that the run was not recalled, and
// returns false if the loop ends first.
func (u *Runner) mayCommit(k run.Key) bool {
	for {
		answer, answered := u.cfg.Inbox.MayCommit(k)
		if !answered {
			return false
		}
		if answer.Permission != claim.AskAgain {
			return answer.Permission == claim.Commit
		}
		select {
		case <-answer.Stepped:
		case <-u.cfg.Inbox.Stopped():
			return false
		}
	}
}
