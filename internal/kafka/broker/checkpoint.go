package broker

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
)

// checkpointEvery is also the age at which Linux writes data to disk by itself.
const checkpointEvery = 30 * time.Second

// idleCheckpointEvery replaces it while only heartbeats arrive. A checkpoint writes more blocks than
// the heartbeats of half a minute, but the cleaner only removes records that one covers.
const idleCheckpointEvery = 10 * time.Minute

// checkpoints writes a checkpoint regularly, until ctx ends.
func (b *Broker) checkpoints(ctx context.Context) {
	ticker := time.NewTicker(checkpointEvery)
	defer ticker.Stop()
	written := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if time.Since(written) >= idleCheckpointEvery || !b.idleSinceCheckpoint() {
			b.checkpoint()
			written = time.Now()
		}
	}
}

// idleSinceCheckpoint reports whether only the HeartbeatTopics have changed since the last checkpoint.
func (b *Broker) idleSinceCheckpoint() bool {
	last := b.lastCheckpoint.Load()
	next, err := b.nextCheckpoint()
	if last == nil || err != nil || !bytes.Equal(last.Topics, next.Topics) {
		return false
	}
	for _, name := range b.o.HeartbeatTopics {
		for _, p := range b.cluster.PartitionInfos(name) {
			delete(next.Ends, disk.PartitionName(name, p.Partition))
		}
	}
	for partition, end := range next.Ends {
		if last.Ends[partition] != end {
			return false
		}
	}
	return true
}

// checkpoint writes a checkpoint. If that fails, the last one remains true.
func (b *Broker) checkpoint() {
	err := b.failure.check(b.space.write(b.writeCheckpoint))
	if err != nil && b.Err() == nil {
		b.o.Log.Warn("cannot sync the data folder to disk, so a power failure may lose recent data. Check the disk", "error", err)
	}
}

// nextCheckpoint returns how far the partitions go now.
func (b *Broker) nextCheckpoint() (disk.Checkpoint, error) {
	raw, err := os.ReadFile(filepath.Join(b.data(), disk.TopicsFile))
	if err != nil {
		return disk.Checkpoint{}, err
	}
	topics, err := disk.ParseTopics(raw)
	if err != nil {
		return disk.Checkpoint{}, err
	}
	c := disk.Checkpoint{Topics: raw, Ends: map[string]int64{}, CommitLog: true, Sizes: disk.StateLogSizes(b.data())}
	for _, t := range topics {
		for _, p := range b.cluster.PartitionInfos(t.Name) {
			if p.HighWatermark > p.LogStartOffset {
				c.Ends[disk.PartitionName(t.Name, p.Partition)] = p.HighWatermark
			}
		}
	}
	return c, nil
}

// writeCheckpoint syncs the files that have changed, and then records how far the
// partitions went before that.
func (b *Broker) writeCheckpoint() error {
	b.checkpointing.Lock()
	defer b.checkpointing.Unlock()
	commits := b.commits.CurrentEnd()
	c, err := b.nextCheckpoint()
	if err != nil {
		return err
	}
	if err := b.syncAll(); err != nil {
		return err
	}
	if err := disk.WriteEntry(filepath.Join(b.data(), disk.CheckpointFile), c); err != nil {
		return err
	}
	b.lastCheckpoint.Store(&c)
	if commits.Size > repair.MaxCommitLog {
		return b.commits.Shorten(commits, b.syncPath)
	}
	return nil
}

// durable returns the offset up to which a partition is known to be on disk.
func (b *Broker) durable(p *disk.Partition) int64 {
	if c := b.lastCheckpoint.Load(); c != nil {
		return c.Ends[disk.PartitionName(p.Topic, p.Number)]
	}
	return 0
}

// markClean records that the broker was shut down properly. kfake must have stopped.
func (b *Broker) markClean() error {
	if err := b.Err(); err != nil {
		return err
	}
	if err := disk.FinishPlan(b.data()); err != nil {
		return err
	}
	if err := b.syncAll(); err != nil {
		return err
	}
	m := disk.Manifest{}
	for name, file := range b.synced {
		switch extension := filepath.Ext(name); {
		case file.Dir, extension == ".tmp":
		case extension == ".dat":
			m[name] = 0
		default:
			raw, err := os.ReadFile(filepath.Join(b.data(), name))
			if err != nil {
				return err
			}
			m[name] = disk.Castagnoli(raw)
		}
	}
	return disk.WriteEntry(filepath.Join(b.data(), disk.CleanFile), m)
}

// syncAll syncs every file that has changed, also the indexes and the bulk topics.
func (b *Broker) syncAll() error { return cmp.Or(b.synced.Update(b.data(), b.syncPath), b.Err()) }

func (b *Broker) syncPath(path string) error { return b.files.sync(path, disk.SyncPath) }
