package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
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
	// maxPartitions bounds the partitions of a queue that a heartbeat lists.
	maxPartitions = 10_000
	// lastWait bounds the time to end a claim that is under way when the worker stops.
	lastWait = 10 * time.Second
)

// claimer polls the runs of one queue and claims them.
type claimer struct {
	w     *worker
	queue run.Queue
	topic string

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

	// claimed tells the runs that may have been claimed before this session.
	claimed claim.ClaimedOffsets

	mu    sync.Mutex
	owned []int32
	stuck bool // the latest heartbeat listed no partitions, since none can be claimed from

	readiness queueReadiness
}

// run starts a session, and a new one after each error, until ctx ends.
func (c *claimer) run(ctx context.Context) {
	for {
		err := c.session(ctx)
		c.own(nil, c.partitions())
		if ctx.Err() != nil {
			return
		}
		class := kafka.Classify(err)
		c.readiness.fail(err)
		c.w.metrics.errors.WithLabelValues(whatClaim, string(class)).Inc()
		c.w.o.Log.Warn("this worker cannot take runs from its queue; retrying. If this repeats, run belfry doctor", "queue", c.queue, "class", class, "error", err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(sessionRetry):
		}
		// A new session would fence the process that has taken our name.
		if c.w.replaced(ctx, err) {
			c.w.retire(ErrReplaced)
			return
		}
	}
}

// session claims runs until ctx ends or an error occurs. The next session begins at the
// committed offsets, with a new epoch.
func (c *claimer) session(ctx context.Context) error {
	o := c.w.o
	begin, err := c.loadOffsets(ctx)
	if err != nil {
		return err
	}
	session, err := txn.Join(
		o.Kafka, c.group(), o.Name,
		o.Names.Claims(o.Name, string(c.queue)),
		[]string{c.topic}, append(c.watch(), begin.options()...)...)
	if err != nil {
		return err
	}
	defer func() { c.leave(session, ctx.Err() != nil && !errors.Is(context.Cause(ctx), ErrReplaced)) }()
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

// awaitRecords waits until the client has fetched records or the partitions change, at most
// idleWait. A longer poll would instead take records by a limit that is out of date.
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

// wakeUp holds at most one signal. As a hook of a client, it gets one for each fetched record.
type wakeUp chan struct{}

func (w wakeUp) signal() {
	select {
	case w <- struct{}{}:
	default:
	}
}

// OnFetchRecordBuffered implements kgo.HookFetchRecordBuffered.
func (w wakeUp) OnFetchRecordBuffered(*kgo.Record) { w.signal() }

// leave ends the session, and the membership in the consumer group if the worker stops.
// Otherwise the next session takes its place in the group, and has its partitions at once.
// After leaveWait it goes on in the background.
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
		if err := txn.LeaveGroup(ctx, c.w.reports.Client(), c.group(), c.w.o.Name, member); err != nil {
			c.w.o.Log.Warn("leaving the consumer group failed; other workers take over this queue after its session timeout", "queue", c.queue, "error", err)
		}
	}()
	select {
	case <-left:
	case <-time.After(leaveWait):
	}
}

// checkMembership notes whether the claimer is in its consumer group. Once all claimers are, the
// worker is ready.
func (c *claimer) checkMembership(cl *kgo.Client) {
	_, generation := cl.GroupMetadata()
	if generation <= 0 {
		c.readiness.outside.SetIfZero(time.Now())
		return
	}
	c.readiness.outside.Clear()
	c.markReady()
}

// markReady notes that the claimer has done what it must do at the start.
func (c *claimer) markReady() {
	if c.inGroup {
		return
	}
	c.inGroup = true
	ready := int(c.w.joined.Add(1))
	if ready == len(c.w.claimers) {
		c.w.readiness.working.Store(true)
		c.w.o.Ready()
	}
}

// reset prepares the session for the next claim if partitions were revoked.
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

// limit returns how many runs to poll, and false if the loop has ended. If that is
// none, it waits first, at most pollWait, until the worker can take more.
func (c *claimer) limit() (int, bool) {
	limit, woken := 0, make(chan struct{})
	ok := c.w.inLoop(func() {
		if limit = c.w.state.Limit(c.queue, c.w.now()); limit == 0 {
			c.w.idleClaimers[c.queue] = woken
		}
	})
	if !ok || limit > 0 {
		return limit, ok
	}
	select {
	case <-woken:
	case <-time.After(pollWait):
	case <-c.w.stopped:
	}
	return 0, true
}

// poll returns the next records of the queue, at most limit.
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
		c.readiness.fail(e.Err)
		c.w.metrics.errors.WithLabelValues(whatPoll, string(class)).Inc()
		if class != c.pollClass || time.Since(c.pollLoggedAt) > pollLogEvery {
			c.pollClass, c.pollLoggedAt = class, time.Now()
			c.w.o.Log.Warn("this worker cannot read its queue in Kafka; retrying. If this repeats, run belfry doctor", "topic", e.Topic, "partition", e.Partition, "error", e.Err)
		}
	}
	return fetches.Records(), nil
}

// endsSession reports whether only a new session can recover from an error of a poll.
func endsSession(err error) bool {
	return kafka.Classify(err) == kafka.ClassTopicGone ||
		errors.Is(err, kgo.ErrClientClosed) ||
		errors.Is(err, kerr.FencedInstanceID) ||
		errors.Is(err, kerr.OffsetOutOfRange)
}
