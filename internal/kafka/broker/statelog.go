package broker

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The state logs of kfake.
const producersFile, groupsFile = "pids.log", "groups.log"

// producerEntry is an entry of kfake's pids.log.
type producerEntry struct {
	Type    string `json:"type"` // init, endtx or timeout
	PID     int64  `json:"pid"`
	Epoch   int16  `json:"epoch"`
	TxID    string `json:"txid,omitempty"`
	Timeout int32  `json:"timeout,omitempty"`
	Commit  *bool  `json:"commit,omitempty"`
}

// groupEntry is a "commit" or "delete" entry of kfake's groups.log.
type groupEntry struct {
	Type       string  `json:"type"`
	Group      string  `json:"g"`
	Topic      string  `json:"t,omitempty"`
	Partition  int32   `json:"p,omitempty"`
	Offset     int64   `json:"o,omitempty"`
	Epoch      int32   `json:"e,omitempty"`
	Metadata   *string `json:"m,omitempty"`
	LastCommit *int64  `json:"lc,omitempty"`
}

// stateLog reads one of kfake's append-only logs ([length][CRC][version][JSON],
// little endian). It removes an incomplete entry at the end, because kfake
// would append after it, and could not read these entries later.
func stateLog(path string) (entries [][]byte, size int64, err error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, 0, nil
	}
	if err != nil {
		return nil, 0, err
	}
	at := 0
	for n := soundEntry(raw); n > 0; n = soundEntry(raw[at:]) {
		entries = append(entries, raw[at+entryHeader:at+n])
		at += n
	}
	if at < len(raw) {
		if err := os.Truncate(path, int64(at)); err != nil {
			return nil, 0, err
		}
	}
	return entries, int64(at), nil
}

// entryHeader is the number of bytes of an entry before its JSON.
const entryHeader = 10

// intactEntry reports whether e matches its CRC, which does not cover its length.
func intactEntry(e []byte) bool {
	return len(e) >= entryHeader && castagnoli(e[8:]) == binary.LittleEndian.Uint32(e[4:])
}

// declaredEntry is like declaredBatch, for an entry of such a log.
func declaredEntry(raw []byte) int {
	if len(raw) < entryHeader {
		return entryHeader
	}
	return 8 + int(binary.LittleEndian.Uint32(raw))
}

// soundEntry is like soundBatch, for an entry of such a log.
func soundEntry(raw []byte) int {
	n := declaredEntry(raw)
	if n > len(raw) || !intactEntry(raw[:n]) {
		return 0
	}
	return n
}

// stateEntry encodes v as an entry of such a log.
func stateEntry(v any) ([]byte, error) {
	content, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	entry := make([]byte, entryHeader, entryHeader+len(content))
	binary.LittleEndian.PutUint32(entry, uint32(2+len(content)))
	binary.LittleEndian.PutUint16(entry[8:], 1)
	entry = append(entry, content...)
	binary.LittleEndian.PutUint32(entry[4:], castagnoli(entry[8:]))
	return entry, nil
}

// producer is the latest state of a producer in the producers' log.
type producer struct {
	epoch         int16
	transactional bool
}

// producers returns all producers by ID, and the length of the log.
func producers(data string) (map[int64]producer, int64, error) {
	entries, size, err := stateLog(producersPath(data))
	if err != nil {
		return nil, 0, fmt.Errorf("reading the producers' log: %w", err)
	}
	all := map[int64]producer{}
	for _, raw := range entries {
		var e producerEntry
		if err := json.Unmarshal(raw, &e); err != nil {
			continue // kfake also ignores it
		}
		p := all[e.PID]
		all[e.PID] = producer{epoch: e.Epoch, transactional: p.transactional || e.TxID != ""}
	}
	return all, size, nil
}

func groupsPath(data string) string { return filepath.Join(data, groupsFile) }

// commitOffsets appends offsets to the groups' log. It leaves out topics that
// are given by ID and no longer exist.
func commitOffsets(data string, offsets []pending, now int64) error {
	topics, err := readTopics(data)
	if err != nil {
		return err
	}
	var entries []byte
	for _, o := range offsets {
		at := slices.IndexFunc(topics, func(t topicEntry) bool { return t.Name == o.Topic || o.Topic == "" && bytes.Equal(t.ID, o.TopicID) })
		if at < 0 {
			continue
		}
		entry, err := stateEntry(groupEntry{
			Type: "commit", Group: o.Group, Topic: topics[at].Name, Partition: o.Partition,
			Offset: o.Offset, Epoch: o.Epoch, Metadata: o.Metadata, LastCommit: &now,
		})
		if err != nil {
			return err
		}
		entries = append(entries, entry...)
	}
	return extend(groupsPath(data), entries)
}

// topicEntry is a topic in kfake's topics.json.
type topicEntry struct {
	Name       string            `json:"name"`
	ID         []byte            `json:"id"`
	Partitions int32             `json:"partitions"`
	Replicas   int               `json:"replicas"`
	Configs    map[string]string `json:"configs"`
}

func (t *topicEntry) compacted() bool {
	return strings.Contains(t.Configs["cleanup.policy"], "compact")
}

// gapAfter reports whether the compaction of an earlier release may have left out
// offsets after a batch.
func (t *topicEntry) gapAfter(b batch) bool { return t.compacted() && b.pid() < 0 }

const topicsFile = "topics.json"

// topicList is the content of topicsFile.
type topicList struct {
	Version int          `json:"version"`
	Topics  []topicEntry `json:"topics"`
}

func readTopics(data string) ([]topicEntry, error) {
	raw, err := os.ReadFile(filepath.Join(data, topicsFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return parseTopics(raw)
}

func parseTopics(raw []byte) ([]topicEntry, error) {
	var list topicList
	if err := json.Unmarshal(raw, &list); err != nil {
		return nil, fmt.Errorf("reading %s: %w", topicsFile, err)
	}
	for _, t := range list.Topics {
		if t.Name == "" || len(t.ID) != 16 || t.Partitions < 1 {
			return nil, fmt.Errorf("reading %s: topic %q is incomplete", topicsFile, t.Name)
		}
	}
	return list.Topics, nil
}
