package claiming

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
)

// claim takes the records of one poll off the queue. It asks the loop what to do with each run, and commits
// the offsets in one transaction with the `claimed`, `returned` and `dropped` events. Records that are
// unreadable or refused get a dead letter in the same transaction. It then tells the loop whether the
// transaction was committed; only if it was may the runs start. An error ends the session.
func (c *claimer) claim(ctx context.Context, session *txn.Session, polled []*kgo.Record) error {
	begin := time.Now()
	c.status.Claiming.Set(begin)
	defer c.status.Claiming.Clear()
	runs, unfit, dead := c.decode(polled)
	offline := c.offlineShards(ctx)
	runs = slices.DeleteFunc(runs, func(p claim.Polled) bool { return slices.Contains(offline, p.Run.Shard) })
	unfit = slices.DeleteFunc(unfit, func(r refused) bool { return slices.Contains(offline, r.run.Shard) })
	decision, answered := c.cfg.Inbox.Decide(c.queue, runs)
	if !answered {
		return nil
	}
	events, records := c.encode(runs, &decision, unfit, dead)
	outcome, err := c.commit(ctx, session, records)
	took := time.Since(begin)
	defer c.cfg.Metrics.ClaimSeconds.Observe(took.Seconds())
	// The runs do not start after an unknown outcome either. If the claim was committed, their shard
	// sees that no heartbeat lists them, and dispatches them again.
	if outcome != txn.Committed {
		c.cfg.Inbox.Send(claim.Unclaimed{Queue: c.queue, Number: decision.Claim.Number})
		c.cfg.Metrics.ClaimsAborted.Inc()
		return err
	}
	c.status.Failing.Clear()
	for _, r := range polled {
		c.claimed.Claimed(r.Partition, r.Offset+1)
	}
	c.cfg.Inbox.Send(claim.Claimed{Queue: c.queue, Number: decision.Claim.Number})
	c.afterCommit(events, decision.Claim.Claims, len(dead))
	return nil
}

// runEvent is an event of a claim, with the run that it is about.
type runEvent struct {
	event run.Event
	run   *run.Run
}

// encode returns the events of a claim once the loop has decided, and appends their records to records. A
// refused run gets a `dropped` event and a dead letter. A run that the worker already holds or has started
// gets nothing.
func (c *claimer) encode(runs []claim.Polled, decision *inbox.Decision, unfit []refused, records []*kgo.Record) ([]runEvent, []*kgo.Record) {
	events := make([]runEvent, 0, len(runs)+len(unfit))
	for i := range unfit {
		ev, letter := c.refusal(&unfit[i])
		records = append(records, c.cfg.Reporter.Record(ev, unfit[i].run.Shard), letter)
		events = append(events, runEvent{ev, &unfit[i].run})
	}
	for i, verdict := range decision.Claim.Verdicts {
		r := &runs[i].Run
		if ev, say := c.cfg.Self.Author().Decided(verdict, r, decision.Heartbeat, time.Now()); say {
			records = append(records, c.cfg.Reporter.Record(ev, r.Shard))
			events = append(events, runEvent{ev, r})
		}
	}
	return events, records
}

// commit writes the records of a claim and the polled offsets in one transaction, and returns how that ended.
// It goes on for up to lastWait after ctx has ended, because a cancelled commit would have an unknown outcome.
// It gives up if a partition that it writes to is offline, and later claims then avoid that one
// (offlineShards).
func (c *claimer) commit(ctx context.Context, session *txn.Session, records []*kgo.Record) (outcome txn.Outcome, err error) {
	lasting, cancel := txn.TransactionContext(ctx, lastWait)
	defer cancel()
	err = txn.WhileOnline(lasting, c.cfg.Client, records, func(ctx context.Context) (err error) {
		outcome, err = session.Commit(ctx, records)
		return err
	})
	if errors.Is(err, txn.ErrOffline) {
		c.metOffline = true
	}
	return outcome, err
}

// offlineShards returns the shards whose partition of the events topic has no leader. Every claim calls it,
// but it only asks Kafka after a claim has failed for that reason. The runs of those shards cannot be claimed,
// and would hold up all others behind them on the queue, so the claim skips them. When such a shard is back,
// it finds that nobody has claimed them, and dispatches them again.
func (c *claimer) offlineShards(ctx context.Context) (offline []int32) {
	if !c.metOffline {
		return nil
	}
	leaders, err := fetch.Leaders(ctx, c.cfg.Client, c.cfg.Names.Events())
	if err != nil {
		return nil
	}
	for shard, leader := range leaders {
		if leader < 0 {
			offline = append(offline, int32(shard))
		}
	}
	c.metOffline = len(offline) > 0
	return offline
}

// decode sorts polled records, as the first step of a claim. It returns the runs for the loop to decide on,
// the runs that the worker's Rules refuse, and a dead letter for each record that cannot be read. It logs the
// last two kinds.
func (c *claimer) decode(polled []*kgo.Record) (runs []claim.Polled, unfit []refused, dead []*kgo.Record) {
	runs = make([]claim.Polled, 0, len(polled))
	for _, r := range polled {
		decoded, err := c.readRun(r)
		if err != nil {
			c.cfg.Log.Error("a queued run cannot be read, so it does not start. Run belfry dead list to see it",
				"topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "error", err)
			dead = append(dead, c.cfg.Reporter.Unreadable(r, err))
			continue
		}
		if why := c.cfg.Rules.Why(&decoded, time.Now(), c.taken); why != "" {
			c.cfg.Log.Error("this worker refused a run, which now counts as failed. Run belfry dead list to see why", "job", decoded.Job, "run", decoded.ID,
				"topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "why", why)
			unfit = append(unfit, refused{run: decoded, record: r, why: why})
			continue
		}
		decoded.TreatAsCronDoes(c.cfg.Limits)
		runs = append(runs, claim.Polled{
			Run: decoded, At: r.Timestamp, Size: len(r.Value), Doubted: c.claimed.Doubts(r.Partition, r.Offset),
			Stale: c.cfg.Successor && r.Timestamp.Before(c.cfg.Self.StartedAt), InTouchSince: c.cfg.Acks.InTouchSince(),
		})
	}
	return runs, unfit, dead
}

// readRun decodes one record of the queue, and checks that its key, its cluster and its shard are the right
// ones for the run. A record without a version has no shard, so that is computed from the job's name.
func (c *claimer) readRun(r *kgo.Record) (run.Run, error) {
	decoded, err := topic.DecodeRun(r.Value, c.cfg.Cluster)
	if err != nil {
		return run.Run{}, err
	}
	if decoded.V == 0 {
		decoded.Shard = topic.Partition(decoded.Job, c.cfg.Shards)
	}
	return decoded, topic.CheckRunPartition(r.Key, &decoded, c.cfg.Cluster, c.cfg.Shards)
}

// afterCommit updates the metrics for a committed claim, and passes each of its events to OnEvent. It also
// lets the executor of each claimed run work ahead, for example to pull an image. It is called after the loop
// has been told, so none of this delays a start.
func (c *claimer) afterCommit(events []runEvent, claims, unreadable int) {
	c.cfg.Metrics.Claimed.SetToCurrentTime()
	c.cfg.Metrics.Claims.WithLabelValues(string(c.queue)).Add(float64(claims))
	c.cfg.Metrics.DeadLetters.Add(float64(unreadable))
	for _, e := range events {
		ev, r := e.event, e.run
		c.cfg.Metrics.CountEvent(ev)
		if ev.Type == run.EventClaimed {
			c.cfg.Metrics.ClaimedAhead.Observe(max(0, time.Until(r.NotBefore)).Seconds())
			if p, ok := c.cfg.Executors[r.Kind()].(executor.Preparer); ok {
				p.Prepare(&r.Action)
			}
		}
		if ev.Confirm {
			c.cfg.Metrics.Asked.Inc()
		}
		c.cfg.OnEvent(ev, *r)
	}
}

// refused is a polled run that the worker's Rules forbid, with its record and the reason.
type refused struct {
	run    run.Run
	record *kgo.Record
	why    string
}

// refusal returns the `dropped` event and the dead letter that a claim writes about a refused run. The letter
// leaves out the run's sensitive fields, and says where the original record is.
func (c *claimer) refusal(r *refused) (run.Event, *kgo.Record) {
	now := time.Now()
	ev := c.cfg.Self.Author().Event(run.EventDropped, &r.run, now)
	ev.Reason = run.ReasonRefused + ": " + r.why
	kept := r.run
	kept.Action = kept.WithoutSensitive() // the record is where the letter says
	letter := run.DeadLetter{
		At: now.UTC(), By: c.cfg.Self.Name, Reason: ev.Reason, Run: &kept,
		Topic: r.record.Topic, Partition: r.record.Partition, Offset: r.record.Offset,
	}
	return ev, c.cfg.Reporter.DeadLetter(string(kept.ID), letter)
}
