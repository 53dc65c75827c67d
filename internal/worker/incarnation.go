package worker

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

// The window of heartbeats in which a worker looks for earlier incarnations under its name: the
// last minute, with up to 800 workers. If the earlier incarnation is older than the window and the host's
// clock was set back, schedulers tell the worker which number to exceed. It then ends and must be started once more.
const incarnationsSince, incarnationsLeast, incarnationsMost = time.Minute, 1_000, 50_000

// loadIncarnation sets the incarnation to a number above those of earlier incarnations, and learns what they have announced.
func (w *worker) loadIncarnation(ctx context.Context) error {
	lives, err := w.readIncarnations(ctx, incarnationsLeast)
	former, found := lives.Find(w.o.Name)
	// Compaction will replace the last heartbeat of a process that died long ago. Its runs count as
	// started unless this one repeats what it has announced.
	complete := found && former.Heard(former.Incarnation)
	if err == nil && !complete {
		lives, err = w.readIncarnations(ctx, incarnationsMost)
		former, found = lives.Find(w.o.Name)
	}
	w.incarnation = lives.Incarnation(w.o.Name, w.startedAt)
	if found {
		w.previous = former.Heartbeat
		w.previousAnnouncements = former.Announcements()
	}
	return err
}

// readIncarnations returns the heartbeats in the log under our name. It passes over unreadable records,
// for which schedulers write dead letters.
func (w *worker) readIncarnations(ctx context.Context, least int64) (*member.View, error) {
	v := &member.View{}
	window := fetch.Window{Since: time.Now().Add(-incarnationsSince), MinRecords: least, MaxRecords: incarnationsMost}
	_, err := heartbeat.ReadLanes(ctx, w.queries, w.o.Kafka, w.o.Names.Members(), w.heartbeater.Lanes(), window, func(r *kgo.Record) error {
		if string(r.Key) != w.o.Name {
			return nil
		}
		if b, err := topic.DecodeHeartbeat(r.Value); err == nil {
			v.Observe(r.Partition, b)
		}
		return nil
	})
	return v, err
}

// raiseIncarnation raises the incarnation above the one that a scheduler names in c. It is called
// only before the first heartbeat.
func (w *worker) raiseIncarnation(c run.Control) {
	if c.Member == w.o.Name {
		w.incarnation = max(w.incarnation, member.NextIncarnation(c.Incarnation, w.startedAt))
	}
}

// stopIfReplaced ends this worker if c says that another process sends heartbeats under its name: shards
// believe the newer one.
func (w *worker) stopIfReplaced(c run.Control) {
	if c.Member == w.o.Name && c.Incarnation > w.incarnation {
		w.retire(ErrReplaced)
	}
}

// replaced reports whether err means that a newer process has taken our name. Kafka also
// fences a producer whose transaction took too long, so the heartbeats decide.
func (w *worker) replaced(ctx context.Context, err error) bool {
	if !errors.Is(err, kerr.ProducerFenced) && !errors.Is(err, kerr.InvalidProducerEpoch) && !errors.Is(err, kerr.FencedInstanceID) {
		return false
	}
	lives, err := w.readIncarnations(ctx, incarnationsLeast)
	return err == nil && lives.Replaced(w.o.Name, w.incarnation)
}
