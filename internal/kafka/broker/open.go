package broker

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
)

// open locks the data folder and prepares it.
func (b *Broker) open() error {
	var err error
	if b.o.Dir == "" {
		b.secret, err = disk.NewSecret()
		return err
	}
	if b.lock, err = disk.Acquire(b.o.Dir); err != nil {
		return err
	}
	b.synced = disk.Synced{}
	if err := repair.SyncAfterCrash(b.data(), b.synced); err != nil {
		return err
	}
	found, err := repair.Inspect(b.o.Dir, "", nil)
	if err != nil {
		return err
	}
	if len(found.Damage) > 0 {
		return repair.Damaged(b.o.Dir, found.Damage)
	}
	if err := errors.Join(b.lock.Sign(), disk.StampFormat(b.o.Dir)); err != nil {
		return err
	}
	disk.IgnoreInGit(b.o.Dir)
	if b.secret, err = disk.OpenSecret(b.o.Dir); err != nil {
		return err
	}
	b.retention = openRetention(b.o.Dir)
	if found.Manifest != nil {
		if err := b.synced.Update(b.data(), func(string) error { return nil }); err != nil {
			return err
		}
	} else if err := disk.RemoveSnapshots(b.data()); err != nil {
		return err
	}
	begin := time.Now()
	repaired, err := repair.Run(found, time.Now())
	if err != nil {
		return fmt.Errorf("repairing %s: %w", b.data(), err)
	}
	if repaired.Any() {
		b.o.Log.Warn("the broker was not shut down properly; its data has been repaired", "committed", repaired.Committed,
			"aborted", repaired.Aborted, "bytes_cut", repaired.Cut, "partitions_rolled_back", repaired.RolledBack, "took", time.Since(begin))
	}
	// Otherwise the broker would use the previous secret.
	if err := disk.RemoveIfExists(filepath.Join(b.data(), "sasl.json")); err != nil {
		return err
	}
	if err := b.prepareLogs(); err != nil {
		return fmt.Errorf("preparing %s: %w", b.data(), err)
	}
	// The space counts only now, since compacting may have made some.
	if b.space, err = newSpace(&b.o, &b.failure); err != nil {
		return err
	}
	return repair.ResetJournal(b.data())
}

// prepareLogs keeps the memory low with which kfake loads the repaired partitions.
func (b *Broker) prepareLogs() error {
	if err := b.synced.Update(b.data(), disk.SyncPath); err != nil {
		return err
	}
	for _, name := range []string{repair.CommitLogFile, repair.SyncedEntryFile, repair.SyncedEndsFile, movingFile} {
		if err := disk.RemoveIfExists(filepath.Join(b.data(), name)); err != nil {
			return err
		}
	}
	if err := disk.Compact(b.data(), b.retention.Adjust(time.Now()), b.o.Log); err != nil {
		return err
	}
	if err := disk.EachLog(b.data(), func(_ *disk.TopicEntry, p *disk.Partition) error { return p.WriteSnapshot() }); err != nil {
		b.o.Log.Warn("cannot index the data folder, so this start takes more memory than usual", "error", err)
	}
	return nil
}

// beginWriting prepares what must be on disk before the first request. kfake must have loaded the folder.
func (b *Broker) beginWriting() error {
	b.checkFiles()
	b.makePartitionFolders()
	topics, err := disk.ReadTopics(b.data())
	if err != nil {
		return err
	}
	b.endsAtStart = Offsets{}
	for _, t := range topics {
		b.endsAtStart[t.Name] = map[int32]int64{}
		for _, p := range b.cluster.PartitionInfos(t.Name) {
			b.endsAtStart[t.Name][p.Partition] = p.HighWatermark
		}
	}
	b.commits, err = repair.NewCommitLog(b.data(), b.positions)
	if err != nil {
		return err
	}
	b.durability = newDurability(b)
	if err := b.writeCheckpoint(); err != nil { // it tells the next start to use the commit log
		return err
	}
	return errors.Join(b.syncPath(b.data()), b.syncPath(b.o.Dir))
}
