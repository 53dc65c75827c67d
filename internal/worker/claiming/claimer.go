package claiming

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/status"
)

const (
	// pollWait bounds a poll, so that the claimer soon asks for a new limit and notices
	// a change of its partitions.
	pollWait = 100 * time.Millisecond
	// idleWait bounds the wait for records after an empty poll. It must be well below half of
	// claim.ClaimStuck, because asking for a limit shows that the claimer works.
	idleWait = time.Second
	// pollLogEvery is the least time between two log lines about the same failure of
	// polls.
	pollLogEvery = 10 * time.Second
	// sessionRetry is the pause before a new session after an error.
	sessionRetry = 500 * time.Millisecond
	// rejoinAfter is how long a session goes on after an error about a partition. If that came from
	// OffsetFetch, the client has dropped the partition, and would own it without ever reading it.
	rejoinAfter = 10 * time.Second
	// leaveWait bounds the time to leave a consumer group.
	leaveWait = 3 * time.Second
	// lastWait bounds the time to end a claim that is under way when the worker stops.
	lastWait = 10 * time.Second
)

// claimer polls the runs of one queue and claims them. Its fields belong to its goroutine. The callbacks of
// its Kafka client only write to revoked, wake and status.
type claimer struct {
	cfg          *Config
	retire       context.CancelCauseFunc // stops the worker
	queue        run.Queue
	topic, group string
	status       *status.Queue
	taken        *perMinute // shared with the other claimer

	// inGroup says that markReady has been called.
	inGroup bool
	// pollClass and pollLoggedAt are the class and time of the latest log line about a
	// failed poll. pollFails says that the latest poll failed.
	pollClass    kafka.Class
	pollLoggedAt time.Time
	pollFails    bool
	// partitionFailure is the session's first error about a partition, at partitionFailedAt.
	partitionFailure  error
	partitionFailedAt time.Time
	// metOffline says that a claim has failed because of an offline partition, and that some may still be.
	metOffline bool
	// revoked says that partitions were revoked since the session last ended a
	// transaction.
	revoked atomic.Bool

	// wake ends awaitRecords.
	wake wakeUp
	// idle says that awaitRecords has just timed out, so the next poll need not wait.
	idle bool

	// claimed knows which offsets may have been claimed before.
	claimed claim.ClaimedOffsets
}

// runUnlessDrained is the body of a claimer's goroutine, and claims runs until ctx ends. While an operator has
// drained the worker, the claimer stays out of its consumer group, so that the other workers get its
// partitions.
func (c *claimer) runUnlessDrained(ctx context.Context) {
	for ctx.Err() == nil {
		unchanged, drained := c.cfg.Drain.Watch(ctx)
		if !drained {
			c.run(unchanged)
			continue
		}
		c.status.Outside.Clear()
		c.status.Failing.Clear()
		c.markReady()
		<-unchanged.Done()
	}
}

// run starts a session, and after each error logs it and starts another one. It returns when ctx ends, which a
// drain also causes. If the error shows that a newer process has the worker's name, it stops the whole worker
// instead.
func (c *claimer) run(ctx context.Context) {
	for {
		err := c.session(ctx)
		c.own(nil, c.status.Owned())
		if ctx.Err() != nil {
			return
		}
		c.status.Fail(err)
		c.cfg.Metrics.CountError(metrics.WhatClaim, err)
		c.cfg.Log.Warn("this worker cannot take runs from its queue; retrying. If this repeats, run belfry doctor", "queue", c.queue, "class", kafka.Classify(err), "error", err)
		if !clock.Sleep(ctx, sessionRetry) {
			return
		}
		// A new session would fence the process that has taken our name.
		if c.cfg.Self.Replaced(ctx, err) {
			c.retire(incarnation.ErrReplaced)
			return
		}
	}
}

// session joins the consumer group with a new Kafka client, and fences earlier producers with the same
// transactional ID. It then repeats three steps until ctx ends or an error occurs: ask the loop for a limit,
// poll, and claim. run calls it again after an error. The next session begins at the committed offsets, with a
// new epoch.
func (c *claimer) session(ctx context.Context) error {
	begin, err := c.loadOffsets(ctx)
	if err != nil {
		return err
	}
	session, err := txn.Join(
		c.cfg.Kafka, c.group, c.cfg.Self.Name,
		c.cfg.Names.Claims(c.cfg.Self.Name, string(c.queue)),
		[]string{c.topic}, append(c.watch(), begin.options()...)...)
	if err != nil {
		return err
	}
	defer func() { c.leave(session, ctx.Err() != nil && !errors.Is(context.Cause(ctx), incarnation.ErrReplaced)) }()
	if err := session.Fence(ctx); err != nil {
		return err
	}
	began := time.Now()
	c.partitionFailure = nil
	for ctx.Err() == nil {
		c.checkMembership(session.Client())
		c.clearFailure(began)
		if err := c.reset(ctx, session); err != nil {
			return err
		}
		if err := session.Spent(); err != nil {
			return err
		}
		limit, ok := c.limit()
		if !ok {
			return nil
		}
		if limit == 0 {
			continue
		}
		polled, err := c.poll(ctx, session, limit)
		if err != nil {
			return err
		}
		if len(polled) == 0 {
			c.awaitRecords(ctx, session.Client())
		}
		if len(polled) == 0 || ctx.Err() != nil {
			continue
		}
		if err := c.claim(ctx, session, polled); err != nil {
			return fmt.Errorf("committing a claim: %w", err)
		}
	}
	return nil
}

// awaitRecords waits after an empty poll until the client has fetched records or partitions are revoked, for
// at most idleWait. Waiting in a longer poll instead would take records by a limit that is out of date.
func (c *claimer) awaitRecords(ctx context.Context, cl *kgo.Client) {
	if !c.inGroup || c.pollFails || cl.BufferedFetchRecords() > 0 {
		return
	}
	select {
	case <-c.wake:
	case <-ctx.Done():
	case <-time.After(clock.UntilTick(idleWait)):
		c.idle = true
	}
}

// wakeUp ends the wait of awaitRecords. It holds at most one signal. As a hook of the Kafka client, it gets
// one for each fetched record.
type wakeUp chan struct{}

// signal wakes the claimer if it waits for records, or else ends its next wait at once. The Kafka client's
// goroutines call it, so it never blocks.
func (w wakeUp) signal() {
	select {
	case w <- struct{}{}:
	default:
	}
}

// OnFetchRecordBuffered implements kgo.HookFetchRecordBuffered. It wakes the claimer when the client has
// fetched a record.
func (w wakeUp) OnFetchRecordBuffered(*kgo.Record) { w.signal() }

// leave closes the client at the end of each session. forGood says that the worker stops or is drained, and
// the claimer then also leaves the consumer group, so that other workers get its partitions at once. Otherwise
// the next session takes its place in the group without a rebalance. After leaveWait, leave returns and the
// rest goes on in the background.
func (c *claimer) leave(session *txn.Session, forGood bool) {
	member, _ := session.Client().GroupMetadata()
	left := make(chan struct{})
	go func() {
		defer close(left)
		session.Close()
		if !forGood || member == "" {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), leaveWait)
		defer cancel()
		if err := txn.LeaveGroup(ctx, c.cfg.Reports.Client(), c.group, c.cfg.Self.Name, member); err != nil {
			c.cfg.Log.Warn("leaving the consumer group failed; other workers take over this queue after its session timeout", "queue", c.queue, "error", err)
		}
	}()
	select {
	case <-left:
	case <-time.After(leaveWait):
	}
}

// checkMembership records for /readyz whether the client is in its consumer group. The session calls it before
// each poll. The first time that it is, the claimer counts as ready.
func (c *claimer) checkMembership(cl *kgo.Client) {
	_, generation := cl.GroupMetadata()
	if generation <= 0 {
		c.status.Outside.SetIfZero(time.Now())
		return
	}
	c.status.Outside.Clear()
	c.markReady()
}

// markReady tells the worker, once, that this claimer has finished starting. It is called when the claimer has
// joined its group, and also when it stays out because the worker is drained.
func (c *claimer) markReady() {
	if !c.inGroup {
		c.inGroup = true
		c.cfg.Joined()
	}
}

// clearFailure tells /readyz that the claimer is no longer failing, once the session that started at began has
// lasted for readiness.GracePeriod and its latest poll has succeeded. The session calls it before each poll.
// One good poll is not enough, because polls also succeed between claims that all fail.
func (c *claimer) clearFailure(began time.Time) {
	if !c.pollFails && time.Since(began) > readiness.GracePeriod {
		c.status.Failing.Clear()
	}
}

// reset ends an empty transaction if partitions were revoked since its last call, and otherwise does nothing.
// The session calls it before each poll. Without it, the client would report no further revocation, and would
// abort the next claim.
func (c *claimer) reset(ctx context.Context, session *txn.Session) error {
	revoked := c.revoked.Swap(false)
	if !revoked {
		return nil
	}
	if err := session.Reset(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("after partitions were revoked: %w", err)
	}
	return nil
}

// limit asks the loop how many runs to poll next, and returns false if the loop has ended. If the answer is 0,
// it waits until the worker can take runs again, for at most pollWait. It still returns 0 then, and the
// session asks again.
func (c *claimer) limit() (int, bool) {
	limit, answered := c.cfg.Inbox.Limit(c.queue)
	if !answered || limit.Runs > 0 {
		return limit.Runs, answered
	}
	select {
	case <-limit.CanPoll:
	case <-time.After(pollWait):
	case <-c.cfg.Inbox.Stopped():
	}
	return 0, true
}

// poll returns the next records of the queue, at most limit, and waits for them for at most pollWait. It
// returns an error only if the session must end. Other fetch errors are counted and logged, and the client
// retries by itself.
func (c *claimer) poll(ctx context.Context, session *txn.Session, limit int) ([]*kgo.Record, error) {
	if c.partitionFailure != nil && time.Since(c.partitionFailedAt) > rejoinAfter {
		return nil, fmt.Errorf("polling %s: %w", c.topic, c.partitionFailure)
	}
	bounded, cancel := context.WithTimeout(ctx, pollWait)
	defer cancel()
	if c.idle {
		bounded = nil // franz-go then returns at once with what it has
	}
	c.idle = false
	fetches := session.Client().PollRecords(bounded, limit)
	c.pollFails = false
	for _, e := range fetches.Errors() {
		class := kafka.Classify(e.Err)
		if errors.Is(e.Err, context.DeadlineExceeded) || errors.Is(e.Err, context.Canceled) {
			continue
		}
		if endsSession(e.Err) {
			return nil, fmt.Errorf("polling %s: %w", e.Topic, e.Err)
		}
		if kafka.MayDropPartition(e) && c.partitionFailure == nil {
			c.partitionFailure, c.partitionFailedAt = e.Err, time.Now()
		}
		c.pollFails = true
		c.status.Fail(e.Err)
		c.cfg.Metrics.CountError(metrics.WhatPoll, e.Err)
		if class != c.pollClass || time.Since(c.pollLoggedAt) > pollLogEvery {
			c.pollClass, c.pollLoggedAt = class, time.Now()
			c.cfg.Log.Warn("this worker cannot read its queue in Kafka; retrying. If this repeats, run belfry doctor", "topic", e.Topic, "partition", e.Partition, "error", e.Err)
		}
	}
	return fetches.Records(), nil
}

// endsSession reports whether a poll's error can only be cured by a new session, with a new client and freshly
// loaded offsets.
func endsSession(err error) bool {
	return kafka.Classify(err) == kafka.ClassTopicGone ||
		errors.Is(err, kgo.ErrClientClosed) ||
		errors.Is(err, kerr.FencedInstanceID) ||
		errors.Is(err, kerr.OffsetOutOfRange)
}

// watch returns the options by which the client of a new session tells the claimer about fetched records, and
// about partitions that are assigned, revoked or lost. The callbacks run on the client's goroutines.
func (c *claimer) watch() []kgo.Opt {
	gone := func(_ context.Context, _ *kgo.Client, p map[string][]int32) {
		c.revoked.Store(true)
		c.own(nil, p[c.topic])
		c.wake.signal()
	}
	return []kgo.Opt{
		kgo.WithHooks(c.wake),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, p map[string][]int32) {
			c.own(p[c.topic], nil)
		}),
		kgo.OnPartitionsRevoked(gone),
		kgo.OnPartitionsLost(gone),
	}
}

// own records that the worker has gained or lost partitions, and asks for a heartbeat at once, because
// schedulers place runs by the partitions that heartbeats list. The rebalance callbacks call it, and so does
// the claimer after a session has ended.
func (c *claimer) own(gained, lost []int32) {
	if len(gained)+len(lost) == 0 {
		return
	}
	owned := c.status.Reassign(gained, lost)
	c.cfg.Metrics.Partitions.WithLabelValues(string(c.queue)).Set(float64(len(owned)))
	c.cfg.Log.Debug("partitions changed", "queue", c.queue, "partitions", owned)
	c.cfg.HeartbeatSoon()
}
