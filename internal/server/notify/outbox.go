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

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// maxBatch is the maximum number of notices in a message.
	maxBatch = 20
	// maxWaiting is the maximum number of waiting notices of a target. Recoveries have
	// a limit of their own, because incidents stay open without them.
	maxWaiting    = 500
	maxRecoveries = 2000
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
	// initialBackoff is the delay after the first failed attempt. It doubles up to maxBackoff.
	// Notices older than maxAge are not retried.
	initialBackoff, maxBackoff, maxAge time.Duration
	// requestTimeout is the timeout of a request, including the connection and the
	// response.
	requestTimeout time.Duration
}

func defaultTiming() timing {
	return timing{batchWait: 5 * time.Second, minInterval: time.Second, initialBackoff: time.Second, maxBackoff: 5 * time.Minute, maxAge: time.Hour, requestTimeout: 10 * time.Second}
}

// item is a notice for a target.
type item struct {
	notice   run.Notice
	queuedAt time.Time
	attempts int
	// deferred is nil until some recipients have the mail, and then holds those that are tried again.
	// rejected names those that were refused for good in the meantime.
	deferred []*mail.Address
	rejected error
	// revoked is set when another server becomes responsible for the notice. It is
	// nil if this never happens.
	revoked *atomic.Bool
	// done is called at most once, with nil after a successful delivery. It
	// must not block.
	done func(attempts int, err error)
}

// outbox contains the waiting notices of a target.
type outbox struct {
	target  Target
	origin  origin
	sender  sender
	timing  timing
	metrics *metrics

	mu      sync.Mutex
	waiting []*item
	wake    chan struct{}

	// retries has a goroutine for each mail with deferred recipients, and deferred counts them.
	retries  sync.WaitGroup
	deferred atomic.Int32
}

var errTooMany = errors.New("too many notices are waiting for the target")

// put adds an item without blocking. If too many of its class are waiting, recoveries or
// others, it gives up the oldest of them.
func (o *outbox) put(it *item) {
	recovery, limit := it.notice.When == job.WhenRecovered, maxWaiting
	if recovery {
		limit = maxRecoveries
	}
	o.mu.Lock()
	o.waiting = append(withoutRevoked(o.waiting), it)
	oldest, count := 0, 0
	for i, other := range slices.Backward(o.waiting) {
		if (other.notice.When == job.WhenRecovered) == recovery {
			oldest, count = i, count+1
		}
	}
	var over *item
	if count > limit {
		over = o.waiting[oldest] // before Delete, which moves the others
		o.waiting = slices.Delete(o.waiting, oldest, oldest+1)
	}
	o.mu.Unlock()
	if over != nil {
		over.done(over.attempts, errTooMany)
	}
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// take returns the notices for the next message, or none.
func (o *outbox) take() []*item {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.waiting = withoutRevoked(o.waiting)
	n := min(len(o.waiting), o.target.batchSize())
	batch := append([]*item(nil), o.waiting[:n]...)
	o.waiting = slices.Delete(o.waiting, 0, n)
	return batch
}

// withoutRevoked deletes the items that another server has taken over.
func withoutRevoked(items []*item) []*item {
	return slices.DeleteFunc(items, func(it *item) bool { return it.revoked != nil && it.revoked.Load() })
}

// run sends messages until ctx ends.
func (o *outbox) run(ctx context.Context) {
	defer o.retries.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-o.wake:
		}
		if o.target.batchSize() > 1 && !sleep(ctx, o.timing.batchWait) {
			return
		}
		for batch := o.take(); len(batch) > 0; batch = o.take() {
			if !o.deliver(ctx, batch) || !sleep(ctx, o.timing.minInterval) {
				return
			}
		}
	}
}

// deliver retries until the batch is completed. It returns false if ctx ended
// before.
func (o *outbox) deliver(ctx context.Context, batch []*item) bool {
	wait := o.timing.initialBackoff
	for {
		// Another server may have taken them over during the wait.
		if batch = withoutRevoked(batch); len(batch) == 0 {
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
				return true
			}
		case refused && len(batch) > 1:
			return o.deliverEach(ctx, batch)
		case refused || err == nil || why.partial:
			finish(batch, err)
			return true
		}
		o.metrics.failed.WithLabelValues(o.target.Name).Inc()
		if batch = o.dropExpired(batch, err); len(batch) == 0 {
			return sleep(ctx, why.retryAfter) // it also applies to the next message
		}
		if !sleep(ctx, max(wait, why.retryAfter)) {
			return false
		}
		wait = min(2*wait, o.timing.maxBackoff)
	}
}

// deferRecipients notes who still lacks a mail. The first time, it takes the batch over and returns
// true: it goes on in the background, so that one full mailbox does not hold up the next mails.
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
	o.metrics.failed.WithLabelValues(o.target.Name).Inc()
	if o.deferred.Load() >= maxDeferred {
		finish(batch, both(why, errTooMany))
		return true
	}
	o.deferred.Add(1)
	o.retries.Go(func() {
		defer o.deferred.Add(-1)
		if sleep(ctx, o.timing.initialBackoff) {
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
	for i := range batch {
		if !sleep(ctx, o.timing.minInterval) || !o.deliver(ctx, []*item{batch[i]}) {
			return false
		}
	}
	return true
}

// dropExpired gives up notices that are too old, and returns the others.
func (o *outbox) dropExpired(batch []*item, err error) []*item {
	var fresh, expired []*item
	for _, it := range batch {
		if time.Since(it.queuedAt) < o.timing.maxAge {
			fresh = append(fresh, it)
		} else {
			expired = append(expired, it)
		}
	}
	finish(expired, err)
	return fresh
}

func finish(batch []*item, err error) {
	for _, it := range batch {
		it.done(it.attempts, both(it.rejected, err))
	}
}

// send sends the messages for a batch.
func (o *outbox) send(ctx context.Context, batch []*item) error {
	notices := make([]run.Notice, len(batch))
	for i, it := range batch {
		notices[i] = it.notice
	}
	if o.target.Kind == KindEmail {
		return o.sender.sendEmail(ctx, &o.target, o.target.emailOf(notices, o.origin, time.Now()), batch[0].deferred)
	}
	requests, err := o.target.requests(notices, o.origin, time.Now())
	if err != nil {
		return err
	}
	var refused error // an incident that cannot be closed must not keep the others open
	for _, r := range requests {
		err := o.sender.send(ctx, &o.target, r.header, r.body)
		if why, ok := errors.AsType[*sendError](err); ok && !why.permanent {
			return err
		}
		refused = cmp.Or(refused, err)
	}
	return refused
}

// sleep waits. It returns false if ctx ended before.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
