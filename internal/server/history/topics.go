package history

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// topicIDPrefix begins the names of the rows in sums that hold the beginnings of topics' IDs.
const topicIDPrefix = "topic "

// TopicIDs contains a number for each topic that changes when it is deleted and created again.
type TopicIDs map[string]int64

// Changed returns the topics that have another ID than before.
func (ids TopicIDs) Changed(before TopicIDs) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(ids)) {
		if old, known := before[name]; known && old != ids[name] {
			names = append(names, name)
		}
	}
	return names
}

// TopicIDs returns the IDs of the topics to which Offsets belong, as far as they are known.
func (d *DB) TopicIDs(ctx context.Context) (TopicIDs, error) {
	if d.damaged.Load() {
		return nil, d.Rebuild(ctx, errors.New("it is damaged"))
	}
	ids := TopicIDs{}
	err := d.view(ctx, func(q *snapshot) error {
		return q.each("SELECT name, n FROM sums WHERE name LIKE ?", []any{topicIDPrefix + "%"}, func(scan func(...any) error) error {
			var name string
			var id int64
			err := scan(&name, &id)
			ids[strings.TrimPrefix(name, topicIDPrefix)] = id
			return err
		})
	})
	return ids, err
}

// SetTopicIDs stores the IDs of topics. It forgets how far those in restart were read, and the dead
// letters that were in them, because those are identified by their offsets.
func (d *DB) SetTopicIDs(ctx context.Context, ids TopicIDs, restart []string) error {
	d.folding.Lock()
	defer d.folding.Unlock()
	d.using.RLock()
	defer d.using.RUnlock()
	if d.file == nil {
		return ErrClosed
	}

	w := d.file.w
	err := w.within(ctx, func(ctx context.Context) error {
		for name, id := range ids {
			if err := w.exec(ctx, "REPLACE INTO sums (name, n) VALUES (?, ?)", topicIDPrefix+name, id); err != nil {
				return err
			}
		}
		for _, name := range restart {
			if err := w.exec(ctx, "DELETE FROM offsets WHERE topic = ?", name); err != nil {
				return err
			}
			if err := w.exec(ctx, "DELETE FROM dead WHERE instr(place, ?) = 1", name+"/"); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("storing the IDs of topics: %w", err)
	}
	restarts := func(p topicPartition, _ int64) bool { return slices.Contains(restart, p.topic) }
	maps.DeleteFunc(w.offsets, restarts)
	maps.DeleteFunc(w.unwritten.offsets, restarts)
	return nil
}
