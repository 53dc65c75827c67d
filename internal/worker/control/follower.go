package control

import (
	"context"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/reporting"
	"github.com/belfry-cron/belfry/internal/worker/status"
	"github.com/belfry-cron/belfry/internal/worker/topics"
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

// Config is what a Follower uses.
type Config struct {
	Kafka  kafka.Options
	Client *kgo.Client
	// Topic is the control topic.
	Topic   *topics.Topic
	Cluster string
	// SlowWhenIdle says that the schedulers write less often while they are idle, so fetches wait longer.
	SlowWhenIdle bool

	Self     *incarnation.Self
	Progress *status.Control
	Inbox    *inbox.Inbox
	Reporter *reporting.Reporter
	Metrics  *metrics.Metrics
	Log      *slog.Logger
}

// Follower reads the cluster's partition of the control topic, and passes what schedulers say there to the
// loop. Follow and LookUpEnds each run on a goroutine of their own, and share only Config.Progress.
type Follower struct {
	cfg Config
	// partition is that of the worker's cluster. The control topic never grows.
	partition int32
}

// NewFollower returns a follower that has read nothing yet. The partitions of cfg.Topic must have been counted.
func NewFollower(cfg Config) *Follower {
	return &Follower{cfg: cfg, partition: topic.ControlPartition(cfg.Cluster, cfg.Topic.Partitions())}
}

// ReadStored reads what the control topic already holds, and returns the offset from which Follow goes on. It
// is called once at startup, before the loop runs, so it passes recalls, cancels and drains straight to step.
// Otherwise a new worker could start a run that was recalled before it came. The topic keeps the latest record
// about each run for a day, which bounds the work.
func (f *Follower) ReadStored(ctx context.Context, step func(...claim.Input)) (map[int32]int64, error) {
	from := map[int32]int64{f.partition: fetch.FromStart}
	return fetch.ReadWith(ctx, f.cfg.Client, f.cfg.Kafka.Log, f.cfg.Topic.Name, from, fetch.ReadCommitted, func(r *kgo.Record) error {
		c, err := f.decode(r)
		// The workers that ran when an unreadable record was written have written its dead letter.
		applies := len(r.Value) > 0 && err == nil && f.concerns(c)
		if !applies {
			return nil
		}
		switch c.Type {
		case run.ControlFree, run.ControlCalls, run.ControlConfirm: // out of date
		case run.ControlReplaced:
			f.cfg.Self.Raise(c)
		case run.ControlRecall, run.ControlCancel, run.ControlDrain, run.ControlUndrain:
			step(claim.Controlled{Control: c})
		}
		return nil
	})
}

// Follow consumes the control topic from the offset that ReadStored returned, and passes its records to the
// loop until ctx ends. After an error it starts again. If Kafka no longer has its offset, it reads from the
// start and tells the loop that recalls may have been missed. It calls retire if a newer process has taken the
// worker's name.
func (f *Follower) Follow(ctx context.Context, from map[int32]int64, retire context.CancelCauseFunc) {
	reached := func(_ int32, next int64) {
		from[f.partition] = next
		f.noteProgress(func(h *claim.ControlProgress) (time.Duration, bool) { return h.Read(next) })
		if f.cfg.Progress.Paused() {
			f.cfg.Inbox.Send(claim.ControlFetched{})
		}
	}
	options := f.cfg.Kafka
	options.FetchWait = controlFetchWait
	if f.cfg.SlowWhenIdle {
		options.FetchWait = idleControlFetchWait
	}
	reached(f.partition, from[f.partition])
	var offsets claim.ControlOffsets
	for {
		err := fetch.FollowWith(ctx, f.cfg.Client, options, f.cfg.Topic.Name, from, fetch.ReadCommitted, func(r *kgo.Record) error {
			from[r.Partition] = r.Offset + 1
			f.pass(r, &offsets, retire)
			return nil
		}, reached)
		if ctx.Err() != nil {
			return
		}
		f.cfg.Metrics.CountError(metrics.WhatControl, err)
		f.cfg.Log.Warn("cannot read the instructions of the schedulers from Kafka; retrying", "error", err)
		if fetch.OffsetsInvalid(err) {
			from[f.partition] = fetch.FromStart
			f.cfg.Progress.Reset()
			f.cfg.Inbox.Send(claim.ControlMissed{})
		}
		if !clock.Sleep(ctx, followRetry) {
			return
		}
	}
}

// LookUpEnds asks Kafka for the end offset of the control topic until ctx ends: regularly unless the worker is
// idle, and at once after runs were claimed or announced. A run starts only when Follow has read up to such an
// end, which proves that no recall was waiting in the topic.
func (f *Follower) LookUpEnds(ctx context.Context) {
	// All committed records are below the high watermark, and so are those of open transactions.
	finder := fetch.NewEndFinder(f.cfg.Client, f.cfg.Topic.Name, f.partition)
	for {
		asked := f.cfg.Self.Mono()
		limited, cancel := context.WithTimeout(ctx, member.ControlFresh)
		end, err := finder.Find(limited)
		cancel()
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			f.cfg.Metrics.CountError(metrics.WhatControl, err)
			f.cfg.Log.Debug("looking up the end of the control topic failed", "error", err)
		default:
			f.noteProgress(func(h *claim.ControlProgress) (time.Duration, bool) { return h.Ended(asked, end) })
		}
		var again <-chan time.Time
		if !f.cfg.Progress.Paused() {
			again = time.After(asked + claim.ControlEvery - f.cfg.Self.Mono())
		}
		select {
		case <-ctx.Done():
			return
		case <-again:
		case <-f.cfg.Progress.LookUpNow():
		}
	}
}

// noteProgress applies change to the shared progress, after a fetch or a look-up. If the topic has now been
// read up to a further end, it sends the loop ControlRead, for which starts wait.
func (f *Follower) noteProgress(change func(*claim.ControlProgress) (time.Duration, bool)) {
	asked, reached := f.cfg.Progress.Update(change)
	if reached {
		f.cfg.Inbox.Send(claim.ControlRead{Asked: asked})
	}
}

// concerns reports whether a control record is meant for this worker's cluster. It is asked for each record,
// because several clusters may share a partition. Records of earlier releases name no cluster, and concern
// all.
func (f *Follower) concerns(c run.Control) bool { return c.Cluster == "" || c.Cluster == f.cfg.Cluster }

// decode decodes a record of the control topic. If the record is for this cluster, it also checks that its key
// matches its content.
func (f *Follower) decode(r *kgo.Record) (run.Control, error) {
	c, err := topic.DecodeControl(r.Value)
	if err == nil && f.concerns(c) {
		err = topic.CheckControlPlace(r.Key, &c)
	}
	return c, err
}

// pass handles one record that Follow has consumed, usually by sending it to the loop. It skips tombstones,
// the records of other clusters and unreadable ones. If the record says that a newer process has the worker's
// name, it calls retire instead.
func (f *Follower) pass(r *kgo.Record, offsets *claim.ControlOffsets, retire context.CancelCauseFunc) {
	offsets.Read(r.Offset)
	if len(r.Value) == 0 {
		return
	}
	c, err := f.decode(r)
	switch {
	case err != nil:
		f.skipUnreadable(r, err)
	case !f.concerns(c):
	case c.Type != run.ControlReplaced:
		f.cfg.Inbox.Send(claim.Controlled{Control: c, Incarnation: f.cfg.Self.Number, Contiguous: offsets.TakeContiguous()})
	case c.Member == f.cfg.Self.Name && c.Incarnation > f.cfg.Self.Number: // shards believe the newer process
		retire(incarnation.ErrReplaced)
	}
}

// skipUnreadable counts and logs a control record that cannot be decoded, and produces a dead letter for it
// without waiting. Every worker that reads the record does so, and all these letters have the same key.
func (f *Follower) skipUnreadable(r *kgo.Record, err error) {
	f.cfg.Metrics.Unreadable.WithLabelValues(metrics.OfControl).Inc()
	f.cfg.Log.Error("ignoring an instruction from a scheduler, because it cannot be read. Run belfry dead list to see it",
		"partition", r.Partition, "offset", r.Offset, "error", err)
	f.cfg.Reporter.SendDeadLetter(f.cfg.Reporter.Unreadable(r, err))
}
