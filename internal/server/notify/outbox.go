package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/mail"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// maxBatch is the maximum number of notices in a message.
	maxBatch = 20
	// maxWithOutput is how many waiting notices of a target keep their output. Further ones only keep the line with the
	// cause, to save memory.
	maxWithOutput = 500
	// maxDeferred is the maximum number of a target's mails that wait for some of their recipients.
	maxDeferred = 100
	// maxRetryAfter is the maximum delay that a target can ask for.
	maxRetryAfter = 15 * time.Minute
)

// timing contains the delays and timeouts for a target.
type timing struct {
	// batchWait is how long to wait for further notices to combine them in a
	// message. minInterval is the minimum time between messages.
	batchWait, minInterval time.Duration
	// floodWait is the pause between messages while a target is flooded, which it is from summaryFrom notices within
	// floodWindow.
	floodWait, floodWindow time.Duration
	// initialBackoff is the delay after the first failed attempt. It doubles up to maxBackoff.
	// A notice is given up when it has waited for maxAge, and the target has failed all that time.
	initialBackoff, maxBackoff, maxAge time.Duration
	// requestTimeout is the timeout of a request, including the connection and the
	// response.
	requestTimeout time.Duration
}

func defaultTiming() timing {
	return timing{
		batchWait: 5 * time.Second, minInterval: time.Second, floodWait: 30 * time.Second, floodWindow: time.Minute,
		initialBackoff: time.Second, maxBackoff: 5 * time.Minute, maxAge: time.Hour, requestTimeout: 10 * time.Second,
	}
}

// item is a notice for a target.
type item struct {
	notice   run.Notice
	queuedAt time.Time
	attempts int
	// deferred has the recipients for whom a mail must be sent again, after the server has accepted it for the others.
	// It is nil until that happens. rejected is the error that names the recipients that were refused permanently.
	deferred []*mail.Address
	rejected error
	// revoked is set when another server becomes responsible for the notice. It is
	// nil if this never happens.
	revoked *atomic.Bool
	// done is called at most once, with nil after a successful delivery. It
	// must not block.
	done func(attempts int, err error)
}

// outbox contains the waiting notices of one target, and has a goroutine that sends them (run). Each target has its
// own, so that one that is down does not delay the others.
type outbox struct {
	origin  origin
	timing  timing
	metrics *metrics
	output  outputSource
	started sync.Once
	// wake tells run that there is a new item, and retryNow ends its wait after a failure. mended is the channel of the
	// Service.
	wake, retryNow, mended chan struct{}

	mu      sync.Mutex
	target  *Target
	sender  sender
	removed bool
	waiting []*item
	// missingSince is when the target disappeared from the settings, or zero. Its notices go on waiting, because the
	// file may only be half written.
	missingSince time.Time
	// failure is the error of the last message. failingSince is when messages began to fail.
	failure      error
	failingSince time.Time

	// retries has a goroutine for each mail with deferred recipients, and deferred counts them.
	retries  sync.WaitGroup
	deferred atomic.Int32
}

var errTooMany = errors.New("too many notices are waiting for the target")

// newOutbox returns an outbox without a target. The caller must give it one before it is used.
func newOutbox(from origin, p timing, m *metrics, mended chan struct{}) *outbox {
	return &outbox{origin: from, timing: p, metrics: m, wake: make(chan struct{}, 1), retryNow: make(chan struct{}, 1), mended: mended}
}

// signal sends on c, unless a value is already waiting there. It never blocks.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// route returns the outbox's current target, and the sender with which to reach it.
func (o *outbox) route() (*Target, sender) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.target, o.sender
}

// setRoute gives the outbox a new or changed target, and forgets the failures of the old one. A message that waits for
// its retry is sent to the new target at once.
func (o *outbox) setRoute(t *Target, s sender) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.target, o.sender, o.failure, o.failingSince = t, s, s.precheck(t), time.Time{}
	o.missingSince = time.Time{}
	signal(o.retryNow)
	signal(o.mended)
}

// setMissing records that the target is missing from the settings, or is broken. All attempts to send fail until the
// next setRoute.
func (o *outbox) setMissing() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.missingSince = cmp.Or(o.missingSince, time.Now())
}

// missingFor reports whether the settings have lacked the target for at least d.
func (o *outbox) missingFor(d time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return !o.missingSince.IsZero() && time.Since(o.missingSince) >= d
}

// remove fails all waiting notices and makes run return. It is used when a target has been missing from the settings
// for too long.
func (o *outbox) remove() {
	o.mu.Lock()
	defer o.mu.Unlock()
	finish(withoutRevoked(o.waiting), errNoTarget)
	o.removed, o.waiting = true, nil
	signal(o.retryNow)
	signal(o.wake)
}

func (o *outbox) isRemoved() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.removed
}

// lastError returns why the last message to the target failed, or nil.
func (o *outbox) lastError() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.failure
}

// noteResult records whether a message to t has failed, and since when the target has been failing. It ignores the
// result if the target was replaced meanwhile. If the target works again after failing for maxAge, notices may have
// been given up, so it asks the Monitor to resend them.
func (o *outbox) noteResult(t *Target, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch why, _ := errors.AsType[*sendError](err); {
	case t != o.target:
	case why != nil && (why.permanent || why.partial): // the target works, so the next message has the whole maxAge
		o.failure, o.failingSince = err, time.Time{}
	case err != nil:
		o.failure, o.failingSince = err, cmp.Or(o.failingSince, time.Now())
	case o.failure != nil:
		if !o.failingSince.IsZero() && time.Since(o.failingSince) >= o.timing.maxAge {
			signal(o.mended)
		}
		o.failure, o.failingSince = nil, time.Time{}
	}
}

// tracksIncidents reports whether the target keeps incidents open until it is told of their end, as PagerDuty does. It
// then gets that notice even if no rule asks for recovered. o may be nil.
func (o *outbox) tracksIncidents() bool {
	if o == nil {
		return false
	}
	t, _ := o.route()
	return t.Kind == KindPagerDuty
}

// backlog returns the number of waiting notices.
func (o *outbox) backlog() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.waiting)
}

// put adds an item without blocking.
func (o *outbox) put(it *item) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.removed {
		it.done(0, errNoTarget)
		return
	}
	o.waiting = append(o.waiting, it)
	signal(o.wake)
}

// putBack returns a batch to the front of the queue.
func (o *outbox) putBack(batch []*item) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.removed {
		finish(batch, errNoTarget)
	} else {
		o.waiting = slices.Concat(batch, o.waiting)
	}
}

// take removes the notices for the next message from the queue, and returns them. If summaryFrom are waiting and the
// target takes summaries, it returns up to maxSummarized, for one summary. While the target is flooded, more than
// maxBatch are enough for that.
func (o *outbox) take(flood bool) []*item {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.waiting = withoutRevoked(o.waiting)
	n := min(len(o.waiting), o.target.batchSize())
	for n > 1 && !o.target.custom.fits(noticesOf(o.waiting[:n]), o.origin) {
		n--
	}
	if (len(o.waiting) >= summaryFrom || flood && isSummary(o.waiting)) && o.target.takesSummaries() {
		n = min(len(o.waiting), maxSummarized)
	}
	batch := slices.Clone(o.waiting[:n])
	o.waiting = slices.Delete(o.waiting, 0, n)
	return batch
}

func noticesOf(batch []*item) []run.Notice {
	notices := make([]run.Notice, len(batch))
	for i, it := range batch {
		notices[i] = it.notice
	}
	return notices
}

// withoutRevoked deletes the items that another server has taken over.
func withoutRevoked(items []*item) []*item {
	return slices.DeleteFunc(items, func(it *item) bool { return it.revoked != nil && it.revoked.Load() })
}

// run is the outbox's goroutine, and sends messages until ctx ends or the outbox is removed. After the first notice it
// waits for batchWait, so that notices that come together share a message.
func (o *outbox) run(ctx context.Context) {
	defer o.retries.Wait()
	var sent floodCounter
	for !o.isRemoved() {
		select {
		case <-ctx.Done():
			return
		case <-o.wake:
		}
		t, _ := o.route()
		if t.Kind != KindPagerDuty && !clock.Sleep(ctx, o.timing.batchWait) {
			return
		}
		for batch := o.take(sent.flood()); len(batch) > 0; batch = o.take(sent.flood()) {
			pause := o.timing.minInterval
			switch sent.add(len(batch), o.timing.floodWindow); {
			case !t.takesSummaries():
			case sent.flood():
				pause = o.timing.floodWait
			case len(batch) >= maxBatch: // a flood may begin
				pause = o.timing.batchWait
			}
			if !o.deliver(ctx, batch) || !clock.Sleep(ctx, pause) {
				return
			}
		}
	}
}

// deliver sends a batch as one message, and retries with a growing delay until each notice is delivered or given up. It
// hands the batch on instead if the target has changed, or if a mail server has deferred some recipients. It returns
// false if ctx ends first.
func (o *outbox) deliver(ctx context.Context, batch []*item) bool {
	wait := o.timing.initialBackoff
	target, _ := o.route()
	for {
		// Another server may have taken them over during the wait.
		if batch = withoutRevoked(batch); len(batch) == 0 {
			return true
		}
		select {
		case <-o.retryNow: // this is that attempt
		default:
		}
		if o.isRemoved() {
			finish(batch, errNoTarget)
			return true
		}
		if now, _ := o.route(); now != target && len(batch) > 1 && batch[0].deferred == nil { // it may take fewer at once
			o.putBack(batch)
			return true
		}
		err := o.send(ctx, batch)
		if ctx.Err() != nil && err != nil {
			return false
		}
		for _, it := range batch {
			it.attempts++
		}
		why, _ := errors.AsType[*sendError](err)
		switch refused := err != nil && (why == nil || why.permanent); {
		case why != nil && len(why.deferred) > 0:
			if o.deferRecipients(ctx, batch, why) {
				o.metrics.failed.WithLabelValues(target.Name).Inc()
				return true
			}
		case refused && len(batch) > 1:
			return o.deliverEach(ctx, batch)
		case refused || err == nil || why.partial:
			finish(batch, err)
			return true
		}
		o.metrics.failed.WithLabelValues(target.Name).Inc()
		if batch = o.dropExpired(batch, err); len(batch) == 0 {
			return clock.Sleep(ctx, why.retryAfter) // it also applies to the next message
		}
		select {
		case <-ctx.Done():
			return false
		case <-o.retryNow:
		case <-time.After(max(wait, why.retryAfter)):
		}
		wait = min(2*wait, o.timing.maxBackoff)
	}
}

// deferRecipients records which recipients still lack a mail, after the server has accepted it for the others. The
// first time, it continues the delivery on a new goroutine and returns true, so that one full mailbox does not hold up
// the next mails. If maxDeferred mails are waiting already, it gives this one up instead.
func (o *outbox) deferRecipients(ctx context.Context, batch []*item, why *sendError) bool {
	first := batch[0].deferred == nil
	for _, it := range batch {
		it.deferred = why.deferred
		if why.rejected != nil {
			it.rejected = both(it.rejected, why.rejected)
		}
	}
	if !first {
		return false
	}
	if o.deferred.Load() >= maxDeferred {
		finish(batch, both(why, errTooMany))
		return true
	}
	o.deferred.Add(1)
	o.retries.Go(func() {
		defer o.deferred.Add(-1)
		if clock.Sleep(ctx, o.timing.initialBackoff) {
			o.deliver(ctx, batch)
		}
	})
	return true
}

// both is like errors.Join, on one line.
func both(a, b error) error {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	return fmt.Errorf("%w; %w", a, b)
}

// deliverEach delivers each notice of a refused message alone, because the target
// may only refuse one of them, or the length of the message.
func (o *outbox) deliverEach(ctx context.Context, batch []*item) bool {
	target, _ := o.route()
	for i := range batch {
		if now, _ := o.route(); now != target && batch[i].deferred == nil {
			o.putBack(batch[i:])
			break
		}
		if !clock.Sleep(ctx, o.timing.minInterval) || !o.deliver(ctx, []*item{batch[i]}) {
			return false
		}
	}
	return true
}

// dropExpired gives up the notices of a failed batch that have waited for maxAge, and returns the others. The target
// must also have been failing for that long, so that a notice is not given up only because it has waited behind others.
// That condition does not apply to a mail with deferred recipients.
func (o *outbox) dropExpired(batch []*item, err error) []*item {
	o.mu.Lock()
	down := !o.failingSince.IsZero() && time.Since(o.failingSince) >= o.timing.maxAge
	o.mu.Unlock()
	var fresh, expired []*item
	for _, it := range batch {
		if time.Since(it.queuedAt) < o.timing.maxAge || !down && it.deferred == nil {
			fresh = append(fresh, it)
		} else {
			expired = append(expired, it)
		}
	}
	finish(expired, err)
	return fresh
}

// finish reports the result of each notice of a batch. err is nil if the message was delivered.
func finish(batch []*item, err error) {
	for _, it := range batch {
		it.done(it.attempts, both(it.rejected, err))
	}
}

// send makes one attempt to send a batch, and records the result for the target. That takes one mail or request, except
// for PagerDuty, which needs a request for each incident.
func (o *outbox) send(ctx context.Context, batch []*item) (err error) {
	t, sender := o.route()
	defer func() {
		if ctx.Err() == nil {
			o.noteResult(t, err)
		}
	}()
	if o.missingFor(0) {
		return errNoTarget
	}
	notices := noticesOf(batch)
	reading, cancel := context.WithTimeout(ctx, o.timing.requestTimeout)
	defer cancel()
	o.output.hideDeleted(reading, notices)
	if t.Kind == KindEmail {
		outputs := o.output.forMail(reading, notices)
		return sender.sendEmail(ctx, t, t.emailOf(notices, outputs, o.origin, time.Now()), batch[0].deferred)
	}
	requests, err := t.requests(notices, o.origin, time.Now())
	if err != nil {
		return err
	}
	var refused error // an incident that cannot be closed must not keep the others open
	for _, r := range requests {
		err := sender.send(ctx, t, r.header, r.body)
		if why, ok := errors.AsType[*sendError](err); ok && !why.permanent {
			return err
		}
		refused = cmp.Or(refused, err)
	}
	return refused
}
