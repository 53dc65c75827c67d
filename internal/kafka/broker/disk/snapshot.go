package disk

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// SnapshotFile is what kfake knew of a partition at the last proper shutdown.
const SnapshotFile = "snapshot.json"

// Snapshot is the content of SnapshotFile.
type Snapshot struct {
	Version  int               `json:"version"`
	Start    int64             `json:"log_start_offset"`
	Stable   int64             `json:"last_stable_offset"`
	End      int64             `json:"high_watermark"`
	Epoch    int32             `json:"epoch"`
	Created  time.Time         `json:"created_at"`
	Aborted  []abortedTxn      `json:"aborted_txns"`
	Segments []snapshotSegment `json:"segments"`
}

type abortedTxn struct {
	PID   int64 `json:"producer_id"`
	First int64 `json:"first_offset"`
	Last  int64 `json:"last_offset"`
}

type snapshotSegment struct {
	Base int64 `json:"base_offset"`
	Size int64 `json:"size"`
}

// RemoveSnapshots is called after a crash. kfake trusts a snapshot, and only a manifest
// shows that one is sound.
func RemoveSnapshots(data string) error {
	all, err := Partitions(data)
	for _, p := range all {
		err = errors.Join(err, RemoveIfExists(filepath.Join(p.Dir, SnapshotFile)))
	}
	return err
}

// WriteSnapshot writes the snapshot of a partition with several segments, unless it has one
// that matches them. Without a snapshot, kfake holds all segments in memory while it loads
// them. The partition must have been repaired and synced.
func (p *Partition) WriteSnapshot() error {
	if len(p.Segments) < 2 {
		return nil
	}
	s := Snapshot{Version: 1, Created: time.Now()}
	for _, base := range p.Segments {
		info, err := os.Stat(p.Path(base, ".dat"))
		if err != nil {
			return err
		}
		s.Segments = append(s.Segments, snapshotSegment{base, info.Size()})
	}
	var have Snapshot
	path := filepath.Join(p.Dir, SnapshotFile)
	if raw, err := os.ReadFile(path); err == nil && Unmarshal(raw, &have) == nil && slices.Equal(have.Segments, s.Segments) {
		return nil
	}
	open := map[int64]int64{} // the first offset, by producer
	for _, base := range p.Segments {
		raw, err := os.ReadFile(p.Path(base, ".dat"))
		if err != nil {
			return err
		}
		batches, _ := Split(raw)
		for _, b := range batches {
			s.add(b, open)
		}
	}
	if len(open) > 0 {
		return ErrOpen
	}
	raw, err := Marshal(s)
	if err != nil {
		return err
	}
	return Replace(path, raw)
}

// add follows kfake's loadPartitionFullReplay.
func (s *Snapshot) add(b Batch, open map[int64]int64) {
	if s.End == 0 {
		s.Start = b.FirstOffset()
	}
	s.Stable, s.End, s.Epoch = b.NextOffset(), b.NextOffset(), b.LeaderEpoch()
	switch first, begun := open[b.PID()]; {
	case b.Transactional() && !begun:
		open[b.PID()] = b.FirstOffset()
	case b.Control() && begun:
		if !b.Commits() {
			s.Aborted = append(s.Aborted, abortedTxn{b.PID(), first, b.FirstOffset()})
		}
		delete(open, b.PID())
	}
}
