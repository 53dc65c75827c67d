package broker

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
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

	entry     commitEntry
	positions positions // before that entry
	logSize   int64     // of the commit log up to that entry
	cuts      []cut

	// committed means that the commit of the entry had begun, so a client may have read its records.
	committed bool
}

// cut is the place of the first batch that a partition loses.
type cut struct {
	p       partition
	segment int64
	at      int64 // in bytes
	offset  int64
}

// planRollback returns nil if there is no commit log to rely on.
func planRollback(data string, onDisk checkpoint) (*rollback, error) {
	if !onDisk.CommitLog {
		return nil, nil
	}
	outdated, err := usedByEarlierRelease(data)
	if err != nil || outdated {
		return nil, err
	}
	topics, err := readTopics(data)
	if err != nil {
		return nil, err
	}
	r := &rollback{data: data, topicIDs: map[string]string{}}
	for _, t := range topics {
		r.topicIDs[t.Name] = hex.EncodeToString(t.ID)
	}
	logs, err := partitions(data)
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
	losesSynced := slices.ContainsFunc(r.cuts, func(c cut) bool { return c.offset < onDisk.Ends[partitionName(c.p.topic, c.p.number)] })
	if losesSynced || r.entry.Number < syncedEntry(data) {
		return nil, nil
	}
	return r, nil
}

func (r *rollback) keyOf(p *partition) positionKey {
	return positionKey{TopicID: r.topicIDs[p.topic], Partition: p.number}
}

// topicOf returns the name of a topic, or "" if it was deleted.
func (r *rollback) topicOf(key positionKey) string {
	for name, id := range r.topicIDs {
		if id == key.TopicID {
			return name
		}
	}
	return ""
}

// findEntry finds the last entry whose positions all partitions reach.
func (r *rollback) findEntry(logs []partition) error {
	ends := map[positionKey]int64{}
	for _, p := range logs {
		end, err := p.endOnDisk()
		if err != nil {
			return err
		}
		ends[r.keyOf(&p)] = end
	}
	entries, _, err := stateLog(filepath.Join(r.data, commitLogFile))
	if err != nil {
		return err
	}
	now := positions{}
	var size int64
	for _, raw := range entries {
		var e commitEntry
		if err := json.Unmarshal(raw, &e); err != nil {
			return fmt.Errorf("reading %s: %w", commitLogFile, err)
		}
		now.apply(e)
		size += int64(entryHeader + len(raw))
		if r.reaches(ends, now, e) {
			r.entry, r.positions, r.logSize = e, maps.Clone(now), size
		}
	}
	return nil
}

func (r *rollback) reaches(ends map[positionKey]int64, wanted positions, e commitEntry) bool {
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
func (p *partition) endOnDisk() (int64, error) {
	for _, base := range slices.Backward(p.segments) {
		raw, err := os.ReadFile(p.path(base, ".dat"))
		if err != nil {
			return 0, err
		}
		if batches, _ := split(raw); len(batches) > 0 {
			return batches[len(batches)-1].nextOffset(), nil
		}
	}
	return 0, nil
}

// findCut looks for the first marker of a commit after that of the entry.
func (r *rollback) findCut(p partition) error {
	from := r.positions[r.keyOf(&p)].Offset
	for i, base := range p.segments {
		if i+1 < len(p.segments) && p.segments[i+1] <= from {
			continue
		}
		raw, err := os.ReadFile(p.path(base, ".dat"))
		if err != nil {
			return err
		}
		batches, _ := split(raw)
		var at int64
		for _, b := range batches {
			switch {
			case b.firstOffset() < from, !b.control(), !b.commits():
			case r.isOfEntry(&p, b.pid(), b.firstOffset()):
				r.committed = true
			default:
				r.cuts = append(r.cuts, cut{p: p, segment: base, at: at, offset: b.firstOffset()})
				return nil
			}
			at += int64(len(b))
		}
	}
	return nil
}

// isOfEntry reports whether a producer's transaction, whose records in p end before offset, is that of the entry.
// The epoch does not tell, because with the older protocol the next transaction has the same one.
func (r *rollback) isOfEntry(p *partition, pid, offset int64) bool {
	commit := r.entry.Commit
	return commit != nil && commit.ProducerID == pid && offset <= r.positions[r.keyOf(p)].Offset
}

// apply cuts the partitions and resets the offsets of groups. repair then ends the open transactions.
func (r *rollback) apply(now int64) error {
	// The markers of repair make partitions longer. If it is interrupted, they must not seem to reach a later entry.
	if err := truncate(filepath.Join(r.data, commitLogFile), r.logSize); err != nil {
		return err
	}
	for _, c := range r.cuts {
		if err := c.apply(); err != nil {
			return fmt.Errorf("topic %s, partition %d: %w", c.p.topic, c.p.number, err)
		}
	}
	return r.resetOffsets(now)
}

// apply removes the newest segments first, because inspect takes a gap for damage.
func (c cut) apply() error {
	for _, base := range slices.Backward(c.p.segments) {
		if base == c.segment {
			break
		}
		err := errors.Join(removeIfExists(c.p.path(base, ".idx")), os.Remove(c.p.path(base, ".dat")), syncPath(c.p.dir))
		if err != nil {
			return err
		}
	}
	return truncate(c.p.path(c.segment, ".dat"), c.at)
}

// truncate shortens a file and syncs it to disk.
func truncate(path string, size int64) error {
	if err := os.Truncate(path, size); err != nil {
		return err
	}
	return syncPath(path)
}
