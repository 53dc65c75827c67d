package repair

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// producerEntry is an entry of kfake's pids.log.
type producerEntry struct {
	Type    string `json:"type"` // init, endtx or timeout
	PID     int64  `json:"pid"`
	Epoch   int16  `json:"epoch"`
	TxID    string `json:"txid,omitempty"`
	Timeout int32  `json:"timeout,omitzero"`
	Commit  *bool  `json:"commit,omitzero"`
}

// groupEntry is a "commit" or "delete" entry of kfake's groups.log.
type groupEntry struct {
	Type       string  `json:"type"`
	Group      string  `json:"g"`
	Topic      string  `json:"t,omitempty"`
	Partition  int32   `json:"p,omitzero"`
	Offset     int64   `json:"o,omitzero"`
	Epoch      int32   `json:"e,omitzero"`
	Metadata   *string `json:"m,omitzero"`
	LastCommit *int64  `json:"lc,omitzero"`
}

// producer is the latest state of a producer in the producers' log.
type producer struct {
	epoch         int16
	transactional bool
}

// producers returns all producers by ID, and the length of the log.
func producers(data string) (map[int64]producer, int64, error) {
	entries, size, err := disk.ReadStateLog(producersPath(data))
	if err != nil {
		return nil, 0, fmt.Errorf("reading the producers' log: %w", err)
	}
	all := map[int64]producer{}
	for _, raw := range entries {
		var e producerEntry
		if err := disk.Unmarshal(raw, &e); err != nil {
			continue // kfake also ignores it
		}
		p := all[e.PID]
		all[e.PID] = producer{epoch: e.Epoch, transactional: p.transactional || e.TxID != ""}
	}
	return all, size, nil
}

func groupsPath(data string) string { return filepath.Join(data, disk.GroupsFile) }

// commitOffsets appends offsets to the groups' log. It leaves out topics that
// are given by ID and no longer exist.
func commitOffsets(data string, offsets []pending, now int64) error {
	topics, err := disk.ReadTopics(data)
	if err != nil {
		return err
	}
	var entries []byte
	for _, o := range offsets {
		at := slices.IndexFunc(topics, func(t disk.TopicEntry) bool {
			return t.Name == o.Topic || o.Topic == "" && bytes.Equal(t.ID, o.TopicID)
		})
		if at < 0 {
			continue
		}
		entry, err := disk.StateEntry(groupEntry{
			Type: "commit", Group: o.Group, Topic: topics[at].Name, Partition: o.Partition,
			Offset: o.Offset, Epoch: o.Epoch, Metadata: o.Metadata, LastCommit: &now,
		})
		if err != nil {
			return err
		}
		entries = append(entries, entry...)
	}
	return disk.Extend(groupsPath(data), entries)
}
