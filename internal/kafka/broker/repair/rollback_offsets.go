package repair

import (
	"cmp"
	"encoding/hex"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// resetOffsets gives the groups the offsets of the transactions that remain. The groups' log may be
// behind the partitions, so that a run is claimed twice, or ahead of them, so that it is never claimed.
func (r *rollback) resetOffsets(now int64) error {
	stored, err := r.storedOffsets()
	if err != nil {
		return err
	}
	own := r.offsetsOfEntry()
	for key, at := range own {
		if stored[key] == at && r.positions[key] != at { // a transaction with only offsets has no marker
			r.committed = true
		}
	}
	wanted := maps.Clone(r.positions)
	if r.committed {
		maps.Copy(wanted, own)
	}

	all := maps.Clone(stored)
	maps.Copy(all, wanted)
	var entries []byte
	for key, at := range all {
		if key.Group == "" || stored[key] == wanted[key] || slices.Contains(r.entry.Groups, key.Group) {
			continue
		}
		e := groupEntry{Type: "commit", Group: key.Group, Topic: r.topicOf(key), Partition: key.Partition, Offset: at.Offset, Epoch: -1, Metadata: &at.Metadata, LastCommit: &now}
		if e.Topic == "" {
			continue
		}
		if _, remains := wanted[key]; !remains {
			e.Type = "delete"
		}
		entry, err := disk.StateEntry(e)
		if err != nil {
			return err
		}
		entries = append(entries, entry...)
	}
	return disk.Extend(groupsPath(r.data), entries)
}

// offsetsOfEntry returns the offsets that the transaction of the entry commits.
func (r *rollback) offsetsOfEntry() Positions {
	if r.entry.Commit == nil {
		return nil
	}
	own := Positions{}
	for _, o := range r.entry.Commit.Offsets {
		id := cmp.Or(r.topicIDs[o.Topic], hex.EncodeToString(o.TopicID))
		own.SetOffset(PositionKey{o.Group, id, o.Partition}, o.Offset, o.Metadata)
	}
	return own
}

// storedOffsets returns the offsets in the groups' log.
func (r *rollback) storedOffsets() (Positions, error) {
	entries, _, err := disk.ReadStateLog(groupsPath(r.data))
	if err != nil {
		return nil, err
	}
	stored := Positions{}
	for _, raw := range entries {
		var e groupEntry
		if err := disk.Unmarshal(raw, &e); err != nil {
			continue // kfake also ignores it
		}
		key := PositionKey{e.Group, r.topicIDs[e.Topic], e.Partition}
		switch e.Type {
		case "commit":
			stored.SetOffset(key, e.Offset, e.Metadata)
		case "delete":
			delete(stored, key)
		}
	}
	return stored, nil
}

// SetOffset sets the offset of a group.
func (p Positions) SetOffset(key PositionKey, offset int64, metadata *string) {
	at := Position{PositionKey: key, Offset: offset}
	if metadata != nil {
		at.Metadata = *metadata
	}
	p[key] = at
}
