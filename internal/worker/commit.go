package worker

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// commit carries out an attempt whose executor writes `finished` itself. Package message says
// why the action takes effect once.
func (w *worker) commit(ctx context.Context, r run.Run, a executor.Attempt) {
	finished := func(o run.Outcome) run.Event {
		ev, _, _ := w.author().Report(claim.SendFinished{Run: r, Outcome: o}, time.Now())
		return ev
	}
	stream := executor.NewStream(executor.Limits{}, w.newOutput(r).send)
	logged := w.outputLog(&r)
	outcome, submitted := w.o.Executors[r.Kind()].(executor.Committer).Commit(ctx, a, executor.Transaction{
		Finished: func(o run.Outcome) executor.Record {
			record := w.record(finished(o), r.Shard)
			return executor.Record{Topic: record.Topic, Partition: record.Partition, Key: record.Key, Value: record.Value}
		},
		Written:   func() { w.send(claim.Written{Key: r.Key()}) },
		MayCommit: func() bool { return w.mayCommit(r.Key()) },
	}, alsoTo(logged, stream.Output))
	logged.Flush()
	stream.Close(&outcome)
	if !submitted {
		w.ended(r, outcome)
		return
	}
	if outcome.State == run.StateSucceeded { // otherwise only the shard learns how it ended
		ev := finished(outcome)
		w.count(ev)
		w.metrics.runSeconds.Observe(outcome.EndedAt.Sub(outcome.StartedAt).Seconds())
		w.o.OnEvent(ev, r)
	}
	w.exportSpan(&r, &outcome)
	w.send(claim.Committed{Key: r.Key()})
}

// mayCommit waits until the state knows whether the transaction of a run may be committed.
func (w *worker) mayCommit(k run.Key) bool {
	for {
		answer, stepped := claim.Abort, make(chan struct{})
		w.inLoop(func() {
			answer = w.state.MayCommit(k, w.now())
			if answer == claim.AskAgain {
				w.awaitingStep = append(w.awaitingStep, stepped)
			}
		})
		if answer != claim.AskAgain {
			return answer == claim.Commit
		}
		select {
		case <-stepped:
		case <-w.stopped:
			return false
		}
	}
}
