package broker

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

const (
	cleanEvery = time.Minute

	// rollBytes is the size from which the cleaner ends an active segment. That is at most
	// 13,000 batches, or 1 MB of memory.
	rollBytes = 1 << 20

	// rewriteAfter is how long a segment stays as it was written, for readers that follow a topic.
	rewriteAfter = 2 * time.Minute
)

// Offsets contains offsets by topic and partition.
type Offsets map[string]map[int32]int64

// Positions says how far the readers of the topics are. A partition that is missing
// from a listed topic has the offset 0.
type Positions struct {
	// Pinned contains the offsets from which on no batch may be rewritten, because
	// a reader needs its producer or its marker.
	Pinned Offsets
	// Deletable contains the offsets before which records may be deleted to save
	// space. Other topics keep theirs.
	Deletable Offsets
	// Output lists the topics of Deletable whose records go first.
	Output []string
}

// CleanerOptions are the options of RunCleaner.
type CleanerOptions struct {
	// MaxSize limits the bytes of the topics and of the folder Beside, which need not exist.
	// The data folder remembers it; 0 stands for that limit.
	MaxSize int64
	Beside  string

	// Positions is called at most once a round, and only if there is work.
	Positions func(context.Context) (Positions, error)
}

// cleaner keeps the memory and the data folder of a running broker from growing.
type cleaner struct {
	b *Broker
	CleanerOptions
	warned time.Time // when it last logged that the folder is too large
}

// RunCleaner packs and compacts old segments, and deletes records if the folder is too large,
// once a minute until ctx ends. While records arrive quickly, it deletes in between. It must return before the broker is closed.
func (b *Broker) RunCleaner(ctx context.Context, o CleanerOptions) error {
	c := &cleaner{b: b, CleanerOptions: o}
	ticker := time.NewTicker(cleanEvery)
	defer ticker.Stop()
	for round := c.clean; ; {
		if err := round(ctx, time.Now()); err != nil && ctx.Err() == nil && b.Err() == nil {
			b.o.Log.Warn("cannot clean up the data folder, so it may grow. Retrying later", "error", err)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
			round = c.clean
		case <-b.space.grown:
			round = c.keepUp
		}
	}
}

// clean does one round. Packing comes first, because it may save enough space.
func (c *cleaner) clean(ctx context.Context, now time.Time) error {
	b := c.b
	b.retention.Adjust(now) // it counts the running time, also of a process that ends before the next expiry
	b.forgetRequests()
	b.forgetProducers(func(pid int64) bool { return b.idle.expired(pid, now) })
	b.roll(rollBytes)
	positions := sync.OnceValues(func() (Positions, error) { return c.Positions(ctx) })
	err := disk.EachLog(b.data(), func(t *disk.TopicEntry, p *disk.Partition) (err error) {
		for more := len(p.Segments) > 1; more && err == nil && ctx.Err() == nil; {
			more, err = b.step(func() (bool, error) { return b.rewriteNext(t, p, now, positions) })
		}
		return err
	})
	return errors.Join(err, c.shrink(ctx, now, positions))
}

// rewriteNext does the rewrite that is due in a partition, and reports whether there was one.
func (b *Broker) rewriteNext(t *disk.TopicEntry, p *disk.Partition, now time.Time, positions func() (Positions, error)) (bool, error) {
	info := b.cluster.PartitionInfo(p.Topic, p.Number)
	if info == nil {
		return false, nil
	}
	var err error
	if p.Segments, err = disk.Segments(p.Dir, ".dat"); err != nil {
		return false, err
	}
	within := disk.Bounds{Start: info.LogStartOffset, Erased: b.erased[p.Dir], Pinned: math.MaxInt64, Durable: b.durable(p), Written: now.Add(-rewriteAfter)}
	r, err := disk.NextRewrite(t, p, within)
	if r == nil {
		return false, err
	}
	readers, err := positions()
	if err != nil {
		return false, err
	}
	if pinned, ok := readers.Pinned[p.Topic]; ok && pinned[p.Number] < r.End {
		within.Pinned = pinned[p.Number]
		if r, err = disk.NextRewrite(t, p, within); r == nil {
			return false, err
		}
	}
	if err = r.Build(b.retention.Adjust(now)); err == nil {
		err = b.install(r)
	}
	if errors.Is(err, disk.ErrOpen) || errors.Is(err, errChanged) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if fromStart := r.Bases[0] == p.Segments[0] && !r.Extends; fromStart {
		if b.erased == nil {
			b.erased = map[string]int64{}
		}
		b.erased[p.Dir] = r.Start
	}
	return true, nil
}

// install replaces the old segments of r by the new one.
func (b *Broker) install(r *disk.Rewrite) error {
	// The other half of the reserve is for the markers of open transactions.
	needed := b.space.floor()/2 + uint64(len(r.Content))
	if free, err := b.space.freeAtLeast(needed); err == nil && free < needed {
		return fmt.Errorf("the disk of %s is full", b.o.Dir)
	}
	if err := r.Prepare(b.data()); err != nil {
		return err
	}
	return errors.Join(b.swapSegments(r, func() error { return r.Commit(b.data()) }), disk.FinishPlan(b.data()))
}

// step calls change, which may replace and remove segments, unless the cleaner is paused.
func (b *Broker) step(change func() (more bool, err error)) (bool, error) {
	b.cleaning.Lock()
	defer b.cleaning.Unlock()
	if err := b.Err(); err != nil {
		return false, err
	}
	unlock, err := lockCleaner(b.o.Dir, unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer unlock()
	if err := disk.FinishPlan(b.data()); err != nil { // of a step that has failed
		return false, b.failure.check(err)
	}
	more, err := change()
	return more, b.failure.check(err)
}

// PauseCleaner keeps the broker of a data folder from rewriting and deleting records until
// resume is called or this process ends. It is for those who copy batches, in any process.
func PauseCleaner(dir string) (resume func(), err error) { return lockCleaner(dir, unix.LOCK_SH) }

func lockCleaner(dir string, how int) (unlock func(), err error) {
	f, err := os.OpenFile(filepath.Join(dir, "cleaner.lock"), os.O_CREATE|os.O_RDWR|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), how); err != nil {
		return nil, errors.Join(fmt.Errorf("locking %s: %w", f.Name(), err), f.Close())
	}
	return func() {
		_ = unix.Flock(int(f.Fd()), unix.LOCK_UN) // a child that is just starting may share the file
		_ = f.Close()
	}, nil
}
