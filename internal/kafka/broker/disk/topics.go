package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// TopicEntry is a topic in kfake's topics.json.
type TopicEntry struct {
	Name       string            `json:"name"`
	ID         []byte            `json:"id"`
	Partitions int32             `json:"partitions"`
	Replicas   int               `json:"replicas"`
	Configs    map[string]string `json:"configs"`
}

// Compacted reports whether the topic keeps only the last record of each key.
func (t *TopicEntry) Compacted() bool {
	return strings.Contains(t.Configs["cleanup.policy"], "compact")
}

// GapAfter reports whether the compaction of an earlier release may have left out
// offsets after a batch.
func (t *TopicEntry) GapAfter(b Batch) bool { return t.Compacted() && b.PID() < 0 }

// TopicsFile lists the topics.
const TopicsFile = "topics.json"

// TopicList is the content of TopicsFile.
type TopicList struct {
	Version int          `json:"version"`
	Topics  []TopicEntry `json:"topics"`
}

// ReadTopics returns the topics in kfake's folder. A new folder has none.
func ReadTopics(data string) ([]TopicEntry, error) {
	raw, err := os.ReadFile(filepath.Join(data, TopicsFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return ParseTopics(raw)
}

// ParseTopics decodes TopicsFile.
func ParseTopics(raw []byte) ([]TopicEntry, error) {
	var list TopicList
	if err := Unmarshal(raw, &list); err != nil {
		return nil, fmt.Errorf("reading %s: %w", TopicsFile, err)
	}
	for _, t := range list.Topics {
		if t.Name == "" || len(t.ID) != 16 || t.Partitions < 1 {
			return nil, fmt.Errorf("reading %s: topic %q is incomplete", TopicsFile, t.Name)
		}
	}
	return list.Topics, nil
}

// ExpiresBefore returns the time, in milliseconds since 1970, before which the
// topic's records have expired, and false if they never do.
func (t *TopicEntry) ExpiresBefore(now time.Time) (int64, bool) {
	ms, err := strconv.ParseInt(t.Configs["retention.ms"], 10, 64)
	return now.UnixMilli() - ms, err == nil && ms >= 0
}

// MaxPartitions limits the partitions of a topic. Without a limit, a single
// request could keep the broker busy with creating two billion of them.
const MaxPartitions = 1000
