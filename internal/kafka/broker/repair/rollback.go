package repair

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// rollback undoes the commits of which a power cut may have left only a part.
//
// It goes back to the last entry of the commit log whose positions all partitions reach. Earlier transactions
// are whole on disk, and so are the records of that entry's own transaction. No sync has finished since the
// next commit, or its entry would be reached too. So no durable write follows the marker of such a commit,
// and the partition can be cut there. After a crash of the process alone, there is no such marker.
type rollback struct {
	data     string
	topicIDs map[string]string // by name

	entry     CommitEntry
	positions Positions // before that entry
	logSize   int64     // of the commit log up to that entry
	cuts      []cut

	// committed means that the commit of the entry had begun, so a client may have read its records.
	committed bool
}

// cut is the place of the first batch that a partition loses.
type cut struct {
	p       disk.Partition
	segment int64
	at      int64 // in bytes
	offset  int64
}

// planRollback returns nil if there is no commit log to rely on.
func planRollback(data string, onDisk disk.Checkpoint) (*rollback, error) {
	if !onDisk.CommitLog {
		return nil, nil
	}
	outdated, err := usedByEarlierRelease(data)
	if err != nil || outdated {
		return nil, err
	}
	topics, err := disk.ReadTopics(data)
	if err != nil {
		return nil, err
	}
	r := &rollback{data: data, topicIDs: map[string]string{}}
	for _, t := range topics {
		r.topicIDs[t.Name] = hex.EncodeToString(t.ID)
	}
	logs, err := disk.Partitions(data)
	if err != nil {
		return nil, err
	}
	err = r.findEntry(logs)
	if err != nil || r.positions == nil {
		return nil, err
	}
	for _, p := range logs {
		if err := r.findCut(p); err != nil {
			return nil, err
		}
	}
	// No power cut explains this. The commit log was shortened, or copied long before the partitions.
	losesSynced := slices.ContainsFunc(r.cuts, func(c cut) bool { return c.offset < onDisk.Ends[disk.PartitionName(c.p.Topic, c.p.Number)] })
	if losesSynced || r.entry.Number < syncedEntry(data) {
		return nil, nil
	}
	return r, nil
}

func (r *rollback) keyOf(p *disk.Partition) PositionKey {
	return PositionKey{TopicID: r.topicIDs[p.Topic], Partition: p.Number}
}

// topicOf returns the name of a topic, or "" if it was deleted.
func (r *rollback) topicOf(key PositionKey) string {
	for name, id := range r.topicIDs {
		if id == key.TopicID {
			return name
		}
	}
	return ""
}

// findEntry finds the last entry whose positions all partitions reach.
func (r *rollback) findEntry(logs []disk.Partition) error {
	ends := map[PositionKey]int64{}
	for _, p := range logs {
		end, err := endOnDisk(&p)
		if err != nil {
			return err
		}
		ends[r.keyOf(&p)] = end
	}
	now := Positions{}
	return eachCommitEntry(r.data, func(e CommitEntry, size int64) {
		now.apply(e)
		if r.reaches(ends, now, e) {
			r.entry, r.positions, r.logSize = e, maps.Clone(now), size
		}
	})
}

func (r *rollback) reaches(ends map[PositionKey]int64, wanted Positions, e CommitEntry) bool {
	for key, at := range wanted {
		if key.Group != "" || at.Bulk || ends[key] >= at.Offset {
			continue
		}
		topic := r.topicOf(key)
		topicDeleted := topic == ""
		recordsDeleted := slices.Contains(e.Topics, topic) && ends[key] == 0
		if !topicDeleted && !recordsDeleted {
			return false
		}
	}
	return true
}

// endOnDisk returns the offset after the last sound batch, or 0.
func endOnDisk(p *disk.Partition) (int64, error) {
	for _, base := range slices.Backward(p.Segments) {
		raw, err := os.ReadFile(p.Path(base, ".dat"))
		if err != nil {
			return 0, err
		}
		if batches, _ := disk.Split(raw); len(batches) > 0 {
			return batches[len(batches)-1].NextOffset(), nil
		}
	}
	return 0, nil
}

// findCut looks for the first marker of a commit after that of the entry.
func (r *rollback) findCut(p disk.Partition) error {
	from := r.positions[r.keyOf(&p)].Offset
	for i, base := range p.Segments {
		if i+1 < len(p.Segments) && p.Segments[i+1] <= from {
			continue
		}
		raw, err := os.ReadFile(p.Path(base, ".dat"))
		if err != nil {
			return err
		}
		batches, _ := disk.Split(raw)
		var at int64
		for _, b := range batches {
			switch {
			case b.FirstOffset() < from, !b.Control(), !b.Commits():
			case r.isOfEntry(&p, b.PID(), b.FirstOffset()):
				r.committed = true
			default:
				r.cuts = append(r.cuts, cut{p: p, segment: base, at: at, offset: b.FirstOffset()})
				return nil
			}
			at += int64(len(b))
		}
	}
	return nil
}

// isOfEntry reports whether a producer's transaction, whose records in p end before offset, is that of the entry.
// The epoch does not tell, because with the older protocol the next transaction has the same one.
func (r *rollback) isOfEntry(p *disk.Partition, pid, offset int64) bool {
	commit := r.entry.Commit
	return commit != nil && commit.ProducerID == pid && offset <= r.positions[r.keyOf(p)].Offset
}

// apply cuts the partitions and resets the offsets of groups. repair then ends the open transactions.
func (r *rollback) apply(now int64) error {
	// The markers of repair make partitions longer. If it is interrupted, they must not seem to reach a later entry.
	if err := disk.Truncate(filepath.Join(r.data, CommitLogFile), r.logSize); err != nil {
		return err
	}
	for _, c := range r.cuts {
		if err := c.apply(); err != nil {
			return fmt.Errorf("topic %s, partition %d: %w", c.p.Topic, c.p.Number, err)
		}
	}
	return r.resetOffsets(now)
}

// apply removes the newest segments first, because inspect takes a gap for damage.
func (c cut) apply() error {
	for _, base := range slices.Backward(c.p.Segments) {
		if base == c.segment {
			break
		}
		err := errors.Join(disk.RemoveIfExists(c.p.Path(base, ".idx")), disk.RemoveIfExists(c.p.Path(base, ".dat")), disk.SyncPath(c.p.Dir))
		if err != nil {
			return err
		}
	}
	return disk.Truncate(c.p.Path(c.segment, ".dat"), c.at)
}
