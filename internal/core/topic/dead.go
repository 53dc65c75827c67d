package topic

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Limits of the parts that a dead letter copies from an unreadable record. The
// largest record that Kafka accepts would not fit, because base64 makes it a
// third longer. The letter says where to find the whole record.
const (
	maxDeadKey    = 1 << 10
	maxDeadValue  = 16 << 10
	maxDeadReason = 1 << 10
)

// Position identifies a record.
type Position struct {
	Topic     string
	Partition int32
	Offset    int64
}

// String returns the place as it is written in keys: topic/partition/offset.
func (p Position) String() string { return fmt.Sprintf("%s/%d/%d", p.Topic, p.Partition, p.Offset) }

// ParsePosition is the reverse of Position.String.
func ParsePosition(text string) (p Position, ok bool) {
	p.Topic, _, _ = strings.Cut(text, "/")
	_, err := fmt.Sscanf(text[len(p.Topic):], "/%d/%d", &p.Partition, &p.Offset)
	return p, err == nil && p.String() == text
}

// DeadPosition returns the place of the record that a dead letter is about. Its Topic
// is empty if the letter is about a run or a job.
func DeadPosition(d *run.DeadLetter) Position {
	return Position{Topic: d.Topic, Partition: d.Partition, Offset: d.Offset}
}

// DeadKey returns the key of a dead letter: the ID of the run, the place of the
// unreadable record, or the name of the job.
func DeadKey(d *run.DeadLetter) string {
	switch {
	case d.Run != nil:
		return string(d.Run.ID)
	case d.Topic != "":
		return DeadPosition(d).String()
	}
	return string(d.Key)
}

// Unreadable returns the dead letter for a record that cannot be read. It
// contains at most the first part of the key, the value and the reason.
func Unreadable(at time.Time, by string, why error, place Position, key, value []byte) run.DeadLetter {
	d := run.DeadLetter{
		At: at, By: by, Reason: cut(why.Error(), maxDeadReason),
		Topic: place.Topic, Partition: place.Partition, Offset: place.Offset,
		Key: key[:min(len(key), maxDeadKey)], Value: value[:min(len(value), maxDeadValue)],
	}
	if len(key) > maxDeadKey {
		d.KeyBytes = len(key)
	}
	if len(value) > maxDeadValue {
		d.ValueBytes = len(value)
	}
	return d
}

// MovedHeader begins the header of each record that "belfry move" has copied. An ID of the source follows.
const MovedHeader = "moved-"

// DeadDigest identifies a letter without a run by its content. It leaves out Topic, which a move may rename.
func DeadDigest(d *run.DeadLetter) string {
	content := fmt.Appendf(nil, "%d %d %d %x %x %x", d.At.UnixMicro(), d.Partition, d.Offset, d.Reason, d.Key, d.Value)
	return fmt.Sprintf("%.16x", sha256.Sum256(content))
}
