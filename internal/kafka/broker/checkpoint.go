package broker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"time"
)

// checkpointEvery is also the age at which Linux writes data to disk by itself.
const checkpointEvery = 30 * time.Second

// idleCheckpointEvery replaces it while only heartbeats arrive. A checkpoint writes more blocks than
// the heartbeats of half a minute, but the cleaner only removes records that one covers.
const idleCheckpointEvery = 10 * time.Minute

// checkpointFile and cleanFile each contain one entry in the format of a state log.
const checkpointFile, cleanFile = "belfry-checkpoint", "belfry-clean"

// checkpoint says what is known to be on disk. No power cut can take it away, so
// inspect knows that a partition which ends before is damaged. It has offsets and
// no sizes, because releases that do not know it may compact the folder.
type checkpoint struct {
	Topics []byte           `json:"topics"` // a copy of topicsFile
	Ends   map[string]int64 `json:"ends"`   // the next offset, by partitionName

	// CommitLog means that the process writes a commit log. Releases up to 0.7 leave that file as they find it.
	CommitLog bool `json:"commit_log,omitempty"`
}

// manifest is the content of cleanFile, the mark of a proper shutdown: the CRC of
// every file by its path. That of a segment is 0, because its batches have their
// own. Earlier releases write legacyMark instead, and all remove the mark when they
// start.
type manifest map[string]uint32

const legacyMark = "1\n"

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
			delete(next.Ends, partitionName(name, p.Partition))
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
	if err := b.writeCheckpoint(); err != nil {
		b.o.Log.Warn("cannot sync the data folder to disk, so a power failure may lose recent data. Check the disk", "error", err)
	}
}

// nextCheckpoint returns how far the partitions go now.
func (b *Broker) nextCheckpoint() (checkpoint, error) {
	raw, err := os.ReadFile(filepath.Join(b.data(), topicsFile))
	if err != nil {
		return checkpoint{}, err
	}
	topics, err := parseTopics(raw)
	if err != nil {
		return checkpoint{}, err
	}
	c := checkpoint{Topics: raw, Ends: map[string]int64{}, CommitLog: b.commits != nil}
	for _, t := range topics {
		for _, p := range b.cluster.PartitionInfos(t.Name) {
			if p.HighWatermark > p.LogStartOffset {
				c.Ends[partitionName(t.Name, p.Partition)] = p.HighWatermark
			}
		}
	}
	return c, nil
}

// writeCheckpoint syncs the files that have changed, and then records how far the
// partitions went before that.
func (b *Broker) writeCheckpoint() error {
	var commits commitLogEnd
	if b.commits != nil {
		commits = b.commits.currentEnd()
	}
	c, err := b.nextCheckpoint()
	if err != nil {
		return err
	}
	if err := b.synced.update(b.data(), syncPath); err != nil {
		return err
	}
	if err := writeEntry(filepath.Join(b.data(), checkpointFile), c); err != nil {
		return err
	}
	b.lastCheckpoint.Store(&c)
	if commits.size > maxCommitLog {
		return b.commits.shorten(commits)
	}
	return nil
}

// durable returns the offset up to which a partition is known to be on disk.
func (b *Broker) durable(p *partition) int64 {
	if c := b.lastCheckpoint.Load(); c != nil {
		return c.Ends[partitionName(p.topic, p.number)]
	}
	return 0
}

// markClean records that the broker was shut down properly. kfake must have stopped.
func (b *Broker) markClean() error {
	if err := finishPlan(b.data()); err != nil {
		return err
	}
	if err := b.synced.update(b.data(), syncPath); err != nil {
		return err
	}
	m := manifest{}
	for name, file := range b.synced {
		switch extension := filepath.Ext(name); {
		case file.dir, extension == ".tmp":
		case extension == ".dat":
			m[name] = 0
		default:
			raw, err := os.ReadFile(filepath.Join(b.data(), name))
			if err != nil {
				return err
			}
			m[name] = castagnoli(raw)
		}
	}
	return writeEntry(filepath.Join(b.data(), cleanFile), m)
}

func writeEntry(path string, v any) error {
	entry, err := stateEntry(v)
	if err != nil {
		return err
	}
	return replace(path, entry)
}

// readEntry decodes what writeEntry wrote, and reports whether it is sound.
func readEntry(raw []byte, v any) bool {
	return len(raw) > 0 && soundEntry(raw) == len(raw) && json.Unmarshal(raw[entryHeader:], v) == nil
}

// synced describes the files and folders of kfake, by path, as they were when they
// were last synced to disk.
type synced map[string]fileState

type fileState struct {
	dir            bool
	size, modified int64
}

// update calls sync for everything in data that has changed. The broker may add and
// remove files meanwhile.
func (s synced) update(data string, sync func(path string) error) error {
	now := synced{}
	err := fs.WalkDir(os.DirFS(data), ".", func(name string, d fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = d.Info()
		}
		if err == nil && name != cleanFile {
			now[name] = fileState{d.IsDir(), info.Size(), info.ModTime().UnixNano()}
			if now[name] != s[name] && filepath.Ext(name) != ".json" { // those are synced before they get their name
				err = sync(filepath.Join(data, name))
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	if err == nil {
		clear(s)
		maps.Copy(s, now)
	}
	return err
}

// syncPath syncs a file or a folder to disk.
func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
