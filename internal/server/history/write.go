package history

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// writing calls do with the file, while nothing else writes it.
func (d *DB) writing(do func(*file) error) error {
	d.folding.Lock()
	defer d.folding.Unlock()
	return d.using(do)
}

// Fold is fold.Writer.Fold. After ErrRebuilt the caller must continue from Offsets.
func (d *DB) Fold(ctx context.Context, records []Record) (folded Folded, err error) {
	if d.damaged.Load() {
		return Folded{}, d.Rebuild(ctx, errors.New("a query found damage"))
	}
	err = d.writing(func(f *file) error {
		folded, err = f.w.Fold(ctx, records)
		return err
	})
	if schema.IsDamage(err) {
		return Folded{}, d.Rebuild(ctx, err)
	}
	d.setLastError(err)
	return folded, err
}

// setLastError stores a description of why nothing can be written.
func (d *DB) setLastError(err error) {
	var words string
	switch {
	case err == nil:
		d.lastError.Store(nil)
		return
	case schema.IsFull(err):
		words = fmt.Sprintf("the disk of the history file %s is full. The history continues when there is space. Free some, or lower --history-retention", d.o.Path)
	default:
		words = fmt.Sprintf("the history file %s cannot be written: %v", d.o.Path, err)
	}
	d.lastError.Store(&words)
}

// Prune is prune.Pruner.Step. The goroutine that folds must call it between batches. After
// ErrRebuilt it must continue from Offsets.
func (d *DB) Prune(ctx context.Context, now time.Time) (more bool, err error) {
	err = d.writing(func(f *file) error {
		more, err = f.pruner.Step(ctx, now)
		return err
	})
	if schema.IsDamage(err) {
		return false, d.Rebuild(ctx, err)
	}
	return more, err
}

// OpenRetention returns the clock whose time Prune should get. Call it before anything is folded.
func (d *DB) OpenRetention() *clock.Retention {
	return clock.OpenRetention(filepath.Join(filepath.Dir(d.o.Path), "retention-clock"), d.members.LastHeartbeat())
}

// NoteArrival records that a heartbeat that was folded has only just been written.
func (d *DB) NoteArrival(b *member.Heartbeat) { d.members.NoteArrival(b, d.o.Now()) }

// LastHeartbeat returns the time of the newest heartbeat that was folded, or zero if none is kept.
func (d *DB) LastHeartbeat() time.Time { return d.members.LastHeartbeat() }

// Offsets is fold.Writer.Offsets. It rebuilds a damaged file.
func (d *DB) Offsets(ctx context.Context) (offsets map[string]map[int32]int64, err error) {
	if d.damaged.Load() {
		return nil, d.Rebuild(ctx, errors.New("it is damaged"))
	}
	err = d.writing(func(f *file) error {
		offsets = f.w.Offsets()
		return nil
	})
	return offsets, err
}

// TopicIDs is read.Reader.TopicIDs. It rebuilds a damaged file.
func (d *DB) TopicIDs(ctx context.Context) (TopicIDs, error) {
	if d.damaged.Load() {
		return nil, d.Rebuild(ctx, errors.New("it is damaged"))
	}
	return d.Reader.TopicIDs(ctx)
}

// SetTopicIDs is fold.Writer.SetTopicIDs.
func (d *DB) SetTopicIDs(ctx context.Context, ids TopicIDs, restart []string) error {
	return d.writing(func(f *file) error { return f.w.SetTopicIDs(ctx, ids, restart) })
}

// FoldDeletions is fold.Writer.FoldDeletions.
func (d *DB) FoldDeletions(ctx context.Context, deletions auditlog.Deletions) error {
	return d.writing(func(f *file) error { return f.w.FoldDeletions(ctx, deletions) })
}

// FoldMissedTombstones is fold.Writer.FoldMissedTombstones.
func (d *DB) FoldMissedTombstones(ctx context.Context, name string, keys []string, now time.Time) error {
	return d.writing(func(f *file) error { return f.w.FoldMissedTombstones(ctx, name, keys, now) })
}

// NoteUnreadEvents is fold.Writer.NoteUnreadEvents.
func (d *DB) NoteUnreadEvents(ctx context.Context) error {
	return d.writing(func(f *file) error { return f.w.NoteUnreadEvents(ctx) })
}

// Rewind is fold.Writer.Rewind.
func (d *DB) Rewind(ctx context.Context, name string, partition int32, offset int64) error {
	return d.writing(func(f *file) error {
		if name == d.o.Names.Jobs() {
			f.read.NoteJobsRewound()
		}
		return f.w.Rewind(ctx, name, partition, offset)
	})
}
