package broker

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// defaultMaxSize is the limit of a new data folder.
const defaultMaxSize = 4 << 30

const (
	// growthStep is after how many bytes of new records the cleaner looks at the size of the folder.
	growthStep = 4 << 20
	// growthMargin is how far below a limit it then keeps the folder, for what arrives while it works.
	growthMargin = 4 * growthStep
)

// limit returns the limit of the folder, and stores it. A folder without one gets at least twice
// its size, so that neither an upgrade nor a forgotten flag deletes records.
func (c *cleaner) limit(size int64) (int64, error) {
	path, stored := filepath.Join(c.b.o.Dir, disk.MaxSizeFile), disk.MaxSizeOf(c.b.o.Dir)
	limit := cmp.Or(c.MaxSize, stored, max(defaultMaxSize, 2*size))
	if limit == stored {
		return limit, nil
	}
	c.b.o.Log.Info("the data folder now has a size limit. Use --max-size to change it", "max_bytes", limit, "bytes", size)
	return limit, disk.WriteEntry(path, limit)
}

// shrink deletes segments while the folder is larger than its limit. The topics may always
// have a quarter of that, however large the folder beside them is.
func (c *cleaner) shrink(ctx context.Context, now time.Time, positions func() (Positions, error)) error {
	size, beside := folderSize(c.b.data()), folderSize(c.Beside)
	limit, err := c.limit(size + beside)
	allowed := max(limit-beside, limit/4)
	for more := true; more && size > allowed && ctx.Err() == nil; size = folderSize(c.b.data()) {
		readers, failed := positions()
		if failed == nil {
			more, failed = c.b.step(func() (bool, error) { return c.b.deleteOldest(readers.firstToDelete(c.b, allowed)) })
		}
		if failed != nil {
			return errors.Join(err, failed)
		}
	}
	if size+beside > limit && ctx.Err() == nil && now.Sub(c.warned) >= time.Hour {
		c.warned = now
		c.b.o.Log.Warn("the data folder is larger than --max-size, and nothing more can be deleted. Raise --max-size, or lower --history-retention",
			"max_bytes", limit, "topics_bytes", size, "history_bytes", beside)
	}
	return err
}

// keepUp is the round that follows each growthStep of new records. Jobs can print several times the limit in the
// minute between two ordinary rounds. It deletes only output, and also if the disk is smaller than the limit.
func (c *cleaner) keepUp(ctx context.Context, _ time.Time) error {
	b := c.b
	b.roll(rollBytes) // only whole segments can be deleted
	beside := folderSize(c.Beside)
	limit, err := c.limit(folderSize(b.data()) + beside)
	if err != nil {
		return err
	}
	allowed := max(limit-beside, limit/4)
	tight := func() bool {
		free, err := freeSpace(b.o.Dir)
		diskIsTight := err == nil && free < b.o.Reserve+2*growthMargin
		return diskIsTight || folderSize(b.data()) > allowed-min(growthMargin, allowed/4)
	}
	if !tight() {
		return nil
	}
	b.checkpoint() // only what one covers can be deleted
	readers, err := c.Positions(ctx)
	for more := err == nil; more && tight() && ctx.Err() == nil; {
		more, err = b.step(func() (bool, error) { return b.deleteOldest(readers.output()) })
	}
	return err
}

// output returns the part of Deletable that is about output.
func (p *Positions) output() Offsets {
	output := Offsets{}
	for _, name := range p.Output {
		output[name] = p.Deletable[name]
	}
	return output
}

// firstToDelete returns only the output as long as that takes more than an eighth of what the topics may have,
// so that it never displaces events. Below that, events alone have filled the folder, and recent output stays.
func (p *Positions) firstToDelete(b *Broker, allowed int64) Offsets {
	output := p.output()
	var size int64
	_ = disk.EachLog(b.data(), func(_ *disk.TopicEntry, partition *disk.Partition) error { // deleteOldest reports errors
		if _, isOutput := output[partition.Topic]; isOutput && len(partition.Segments) > 1 {
			size += folderSize(partition.Dir)
		}
		return nil
	})
	if size > allowed/8 {
		return output
	}
	return p.Deletable
}

// folderSize returns the bytes of the files in dir that it can find.
func folderSize(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			if info, err := d.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return size
}

// deleteOldest deletes the oldest segment that may be deleted of the largest topic that has
// one, so that a flood of one kind does not cost the records of another. It reports whether
// there was one.
func (b *Broker) deleteOldest(deletable Offsets) (bool, error) {
	type candidate struct {
		p      *disk.Partition
		newest int64 // the time of the last batch in its first segment
	}
	var all []candidate
	sizes := map[string]int64{}
	err := disk.EachLog(b.data(), func(_ *disk.TopicEntry, p *disk.Partition) error {
		before, ok := deletable[p.Topic]
		if !ok {
			return nil
		}
		sizes[p.Topic] += folderSize(p.Dir)
		if len(p.Segments) < 2 || p.Segments[1] > before[p.Number] || p.Segments[1] >= b.durable(p) {
			return nil
		}
		idx, err := os.ReadFile(p.Path(p.Segments[0], ".idx"))
		if last := disk.EntryAt(idx, len(idx)/disk.IndexEntrySize-1); disk.ValidEntry(last) {
			all = append(all, candidate{p, disk.EntryTimestamp(last)})
		}
		return err
	})
	if len(all) == 0 {
		return false, err
	}
	first := slices.MinFunc(all, func(x, y candidate) int {
		return cmp.Or(cmp.Compare(sizes[y.p.Topic], sizes[x.p.Topic]), cmp.Compare(x.newest, y.newest))
	})
	if err := b.deleteFirstSegment(first.p); err != nil {
		return false, err
	}
	b.o.Log.Info("deleted records before their retention ended, to stay within --max-size",
		"topic", first.p.Topic, "partition", first.p.Number, "until", time.UnixMilli(first.newest).UTC())
	return true, nil
}

// deleteFirstSegment needs a plan because kfake removes two files, and inspect takes an index
// without its segment for damage.
func (b *Broker) deleteFirstSegment(p *disk.Partition) error {
	removal := disk.Plan{Partition: filepath.Base(p.Dir), Remove: p.Segments[:1]}
	if err := removal.Write(b.data(), nil); err != nil {
		return err
	}
	if err := b.cluster.DeleteRecords(p.Topic, p.Number, p.Segments[1]); err != nil {
		return errors.Join(err, os.RemoveAll(disk.CompactingPath(b.data())))
	}
	return disk.FinishPlan(b.data())
}
