package worker

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

const (
	// followRetry is the pause before control is followed again after an error.
	followRetry = time.Second
	// controlFetchWait is a little longer than the time between two reports of free slots, so
	// that no fetch returns empty. It must be well below claim.ControlFresh.
	controlFetchWait = 1100 * time.Millisecond
	// idleControlFetchWait is the same for the reports of an idle `belfry up`.
	idleControlFetchWait = member.IdleEvery + 100*time.Millisecond
)

// controlProgress holds how far the control topic was read, for checks that do not wait for the
// loop.
type controlProgress struct {
	mu   sync.Mutex
	of   claim.ControlProgress
	at   atomic.Int64  // see asked; in nanoseconds of mono
	soon chan struct{} // asks to look up the end at once
	// paused says that the end is not looked up. Only the loop sets it.
	paused atomic.Bool
}

// setNeeded pauses or resumes the regular look-ups.
func (h *controlProgress) setNeeded(needed bool) {
	switch {
	case !needed:
		h.paused.Store(true)
	case h.paused.Load():
		h.refresh()
	}
}

// refresh asks to look up the end of control at once, and regularly from then on.
func (h *controlProgress) refresh() {
	h.paused.Store(false)
	select {
	case h.soon <- struct{}{}:
	default:
	}
}

// readAsOf returns when the end of control was looked up, up to which it was read.
func (h *controlProgress) readAsOf() time.Duration { return time.Duration(h.at.Load()) }

// noteProgress calls note, and tells the loop if control was read up to a further end.
func (w *worker) noteProgress(note func(*claim.ControlProgress) (time.Duration, bool)) {
	w.progress.mu.Lock()
	asked, news := note(&w.progress.of)
	if news {
		w.progress.at.Store(max(w.progress.at.Load(), int64(asked)))
	}
	w.progress.mu.Unlock()
	if news {
		w.send(claim.ControlRead{Asked: asked})
	}
}

// followControl reads control from the given offsets on until ctx ends.
func (w *worker) followControl(ctx context.Context, from map[int32]int64) {
	partition := w.partitions.ofControl(w.o.Cluster)
	reached := func(_ int32, next int64) {
		from[partition] = next
		w.noteProgress(func(h *claim.ControlProgress) (time.Duration, bool) { return h.Read(next) })
		if w.progress.paused.Load() {
			w.send(claim.ControlFetched{})
		}
	}
	options := w.o.Kafka
	options.FetchWait = controlFetchWait
	if w.o.SlowWhenIdle {
		options.FetchWait = idleControlFetchWait
	}
	reached(partition, from[partition])
	var offsets claim.ControlOffsets
	for {
		err := fetch.FollowWith(ctx, w.queries, options, w.o.Names.Control(), from, fetch.ReadCommitted, func(r *kgo.Record) error {
			from[r.Partition] = r.Offset + 1
			w.takeControl(r, &offsets)
			return nil
		}, reached)
		if ctx.Err() != nil {
			return
		}
		w.metrics.errors.WithLabelValues(whatControl, string(kafka.Classify(err))).Inc()
		w.o.Log.Warn("cannot read the instructions of the schedulers from Kafka; retrying", "error", err)
		if fetch.OffsetsInvalid(err) {
			from[partition] = fetch.FromStart
			w.progress.mu.Lock()
			w.progress.of = claim.ControlProgress{}
			w.progress.mu.Unlock()
			w.send(claim.ControlMissed{})
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(followRetry):
		}
	}
}

// lookUpControl looks up the end of the control topic regularly unless the worker is idle, and at once after runs
// were claimed or announced, until ctx ends. A run starts only once control was read up to there.
func (w *worker) lookUpControl(ctx context.Context) {
	// All committed records are below the high watermark, and so are those of open transactions.
	finder := fetch.NewEndFinder(w.queries, w.o.Names.Control(), w.partitions.ofControl(w.o.Cluster))
	for {
		asked := w.mono()
		limited, cancel := context.WithTimeout(ctx, member.ControlFresh)
		end, err := finder.Find(limited)
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			w.metrics.errors.WithLabelValues(whatControl, string(kafka.Classify(err))).Inc()
			w.o.Log.Debug("looking up the end of the control topic failed", "error", err)
		default:
			w.noteProgress(func(h *claim.ControlProgress) (time.Duration, bool) { return h.Ended(asked, end) })
		}
		var again <-chan time.Time
		if !w.progress.paused.Load() {
			again = time.After(asked + claim.ControlEvery - w.mono())
		}
		select {
		case <-ctx.Done():
			return
		case <-again:
		case <-w.progress.soon:
		}
	}
}
