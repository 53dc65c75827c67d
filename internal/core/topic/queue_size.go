package topic

import "fmt"

// QueueSizes returns the topic of QueueSize records. It is created with its first record.
func (n Names) QueueSizes() string { return n.Prefix + "queue-sizes" }

// QueueSizesSetting returns the settings of that topic.
func QueueSizesSetting(names Names, replication int16) Setting {
	return Setting{Name: names.QueueSizes(), Partitions: 1, Config: compacted(7 * day)}.replicated(replication)
}

// QueueSize says who has chosen the number of partitions of a queue, which Kafka does not
// remember. Its key is the queue's topic. A queue without a record has the zero value.
type QueueSize struct {
	V int `json:"v"`
	// From and To are the partitions before and after the latest growth. The record is written
	// first, so the queue may still have From.
	From int32 `json:"from,omitzero"`
	To   int32 `json:"to,omitzero"`
	// Manual says that somebody has asked for the default size.
	Manual bool `json:"manual,omitzero"`
}

// Automatic reports whether Belfry has chosen that number of partitions.
func (s QueueSize) Automatic(partitions int32) bool {
	return !s.Manual && (partitions == DefaultQueuePartitions || s.From <= partitions && partitions <= s.To)
}

// EncodeQueueSize returns the value of a record in the queue-sizes topic.
func EncodeQueueSize(s QueueSize) ([]byte, error) { s.V = Version; return encode(s) }

// DecodeQueueSize reads a record in the queue-sizes topic.
func DecodeQueueSize(value []byte) (QueueSize, error) {
	var s QueueSize
	err := decode(value, &s, &s.V)
	return s, err
}

// ResizeCommand returns the command that gives both queues of a cluster a partition for each worker.
func ResizeCommand(cluster string, workers int) string {
	var bare Names
	return fmt.Sprintf("belfry topics resize %s %s --partitions %d", bare.Runs(cluster), bare.Retries(cluster), workers)
}
