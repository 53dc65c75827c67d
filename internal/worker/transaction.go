package worker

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
)

// claim claims the polled runs: it commits their offsets in one transaction with a
// `claimed`, `returned` or `dropped` event for each run, and a dead letter for each
// record that is unreadable or refused.
func (c *claimer) claim(ctx context.Context, session *txn.Session, polled []*kgo.Record) error {
	begin := time.Now()
	c.readiness.claiming.Set(begin)
	defer c.readiness.claiming.Clear()
	runs, unfit, records := c.decode(polled)
	unreadable := len(records)
	offline := c.offlineShards(ctx)
	runs = slices.DeleteFunc(runs, func(p claim.Polled) bool { return slices.Contains(offline, p.Run.Shard) })
	unfit = slices.DeleteFunc(unfit, func(r refused) bool { return slices.Contains(offline, r.run.Shard) })
	said, heartbeat, ok := c.decide(runs)
	if !ok {
		return nil
	}
	events := make([]run.Event, 0, len(polled))
	for i := range unfit {
		ev, letter := c.w.refusal(&unfit[i])
		records = append(records, c.w.record(ev, unfit[i].run.Shard), letter)
		events = append(events, ev)
	}
	for i, verdict := range said.Verdicts {
		if ev, say := c.w.author().Decided(verdict, &runs[i].Run, heartbeat, time.Now()); say {
			records = append(records, c.w.record(ev, runs[i].Run.Shard))
			events = append(events, ev)
		}
	}
	// A drain must not cancel the end of a transaction: it would be unknown how it ended.
	lasting, cancel := txn.TransactionContext(ctx, lastWait)
	defer cancel()
	var outcome txn.Outcome
	err := txn.WhileOnline(lasting, c.w.queries, records, func(ctx context.Context) (err error) {
		outcome, err = session.Commit(ctx, records)
		return err
	})
	if errors.Is(err, txn.ErrOffline) {
		c.metOffline = true
	}
	c.w.metrics.claimSeconds.Observe(time.Since(begin).Seconds())
	// The runs do not start after an unknown outcome either. If the claim was committed, their shard
	// sees that no heartbeat lists them, and dispatches them again.
	if outcome != txn.Committed {
		c.w.metrics.claimsAborted.Inc()
		c.w.send(claim.Unclaimed{Queue: said.Queue, Number: said.Number})
		return err
	}
	c.readiness.failing.Clear()
	c.w.metrics.claimed.SetToCurrentTime()
	for _, r := range polled {
		c.claimed.Claimed(r.Partition, r.Offset+1)
	}
	c.w.metrics.claims.WithLabelValues(string(c.queue)).Add(float64(said.Claims()))
	c.w.metrics.deadLetters.Add(float64(unreadable))
	c.w.send(claim.Claimed{Queue: said.Queue, Number: said.Number})
	c.announce(events, runs, unfit)
	return nil
}

// offlineShards returns the shards whose partition of the events has no leader. Their runs cannot be
// claimed, and would hold up those of all other shards behind them on the queue. So the claimer passes over
// them. When such a shard is back, it finds that nobody has claimed them, and dispatches them again.
func (c *claimer) offlineShards(ctx context.Context) (offline []int32) {
	if !c.metOffline {
		return nil
	}
	leaders, err := fetch.Leaders(ctx, c.w.queries, c.w.o.Names.Events())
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

// decode returns the runs of the polled records, those that the worker refuses, and a
// dead letter for each record that cannot be read.
func (c *claimer) decode(polled []*kgo.Record) (runs []claim.Polled, unfit []refused, dead []*kgo.Record) {
	runs = make([]claim.Polled, 0, len(polled))
	for _, r := range polled {
		decoded, err := c.readRun(r)
		if err != nil {
			c.w.o.Log.Error("a queued run cannot be read, so it does not start. Run belfry dead list to see it",
				"topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "error", err)
			dead = append(dead, c.w.deadLetter(r, err))
			continue
		}
		if why := c.w.o.Commands.Rules.why(&decoded, time.Now(), &c.w.taken); why != "" {
			c.w.o.Log.Error("this worker refused a run, which now counts as failed. Run belfry dead list to see why", "job", decoded.Job, "run", decoded.ID,
				"topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "why", why)
			unfit = append(unfit, refused{run: decoded, record: r, why: why})
			continue
		}
		runs = append(runs, claim.Polled{
			Run: decoded, At: r.Timestamp, Size: len(r.Value), Doubted: c.claimed.Doubts(r.Partition, r.Offset),
			Stale: c.w.o.Successor && r.Timestamp.Before(c.w.startedAt), InTouchSince: c.w.inTouchSince(),
		})
	}
	return runs, unfit, dead
}

func (c *claimer) readRun(r *kgo.Record) (run.Run, error) {
	decoded, err := topic.DecodeRun(r.Value, c.w.o.Cluster)
	if err != nil {
		return run.Run{}, err
	}
	if decoded.V == 0 {
		decoded.Shard = topic.Partition(decoded.Job, c.w.o.Shards)
	}
	return decoded, topic.CheckRunPartition(r.Key, &decoded, c.w.o.Cluster, c.w.o.Shards)
}

// decide asks the state what to do with polled runs. It also returns the number of the
// latest heartbeat: later ones list the claimed runs. It returns false if the loop has
// ended.
func (c *claimer) decide(runs []claim.Polled) (said claim.Claim, heartbeat int64, ok bool) {
	ok = c.w.inLoop(func() {
		said = c.w.state.Decide(c.queue, runs, c.w.now())
		heartbeat = c.w.heartbeatSeq.Load()
		if said.Claims() > 0 {
			c.w.progress.refresh() // a run that is due starts once control was read up to now
		}
	})
	return said, heartbeat, ok
}

// announce counts committed events and passes them to OnEvent.
func (c *claimer) announce(events []run.Event, runs []claim.Polled, unfit []refused) {
	byKey := make(map[run.Key]*run.Run, len(runs)+len(unfit))
	for i := range unfit {
		byKey[unfit[i].run.Key()] = &unfit[i].run
	}
	for i := range runs {
		byKey[runs[i].Run.Key()] = &runs[i].Run
	}
	for _, ev := range events {
		c.w.count(ev)
		if ev.Type == run.EventClaimed {
			c.w.metrics.claimedAhead.Observe(max(0, time.Until(byKey[ev.Key()].NotBefore)).Seconds())
			c.w.prepareRun(byKey[ev.Key()])
		}
		if ev.Confirm {
			c.w.metrics.asked.Inc()
		}
		c.w.o.OnEvent(ev, *byKey[ev.Key()])
	}
}
