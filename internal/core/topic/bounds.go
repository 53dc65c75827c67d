package topic

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// MaxRecord is the largest record that Belfry reads or writes, in bytes. It
// leaves room below 1 MB, the default limit of Kafka and its clients.
const MaxRecord = 950_000

// Bounds of fields, in bytes unless another unit is given. Belfry copies fields
// into other records, keeps them in memory and counts up from them, so none may
// be unlimited.
const (
	maxWord   = 64  // a word from a fixed set, such as a type or a state
	maxID     = 64  // a run ID
	maxKey    = 96  // a run key, ID:fence
	maxWho    = 256 // a member (the limit of Kafka's client IDs) or another author
	maxReason = 2 << 10
	maxText   = 4 << 10
	maxTail   = 8 << 10
	maxChunk  = 80 << 10
	// maxInput bounds the name of a variable that holds an output.
	maxInput = len(job.InputPrefix) + job.MaxName + 1 + maxWord
	// maxUnknown bounds the fields that only later releases know.
	maxUnknown = 16 << 10

	// maxCount bounds fences, offsets and other counters. It leaves enough room
	// to count up from any accepted value.
	maxCount = 1 << 62
	// maxFence bounds the fences in a state, from which a shard counts up to those of runs and events.
	maxFence = maxCount / 2
	// maxSmall bounds attempts, hops and slots. maxPartition bounds partition
	// numbers.
	maxSmall     = 1_000_000
	maxPartition = 100_000
	maxExit      = 1 << 32

	// The lengths of lists.
	maxPartitions = 10_000
	maxHeld       = 10_000
	maxActive     = job.MaxUnfinished + 100
	maxRecent     = 100
	maxRequests   = 2_000
	maxNotify     = 100
	maxParams     = 1000
	maxExecutors  = 100
	maxTargets    = job.MaxNotify * job.MaxTargets
	// MaxListed bounds the lists of jobs set aside in a shard's record and of
	// closed clusters in a scheduler's heartbeat. Releases that do not know these
	// lists keep them as unknown fields, which must not exceed maxUnknown.
	MaxListed = 50
	// surelyFits is the length up to which a record, written again, cannot
	// exceed MaxRecord. Writing can lengthen a record: an empty object in a
	// list gains the fields that are always written.
	surelyFits = 256 << 10
)

// The first and the last instant that RFC 3339 can express, in seconds since
// 1970.
const (
	firstInstant = -62_167_219_200 // 0000-01-01
	lastInstant  = 253_402_300_799 // 9999-12-31
)

// bounds checks the fields of a record and keeps the first error. Errors name a
// field by its JSON name. Each field declares its bound in a tag, from which bounds_gen.go follows.
type bounds struct {
	err   error
	table *job.FieldTable // may be nil
}

func (b *bounds) text(field, value string, most int) {
	if len(value) > most {
		b.fail("%s is %d bytes long; the limit is %d", field, len(value), most)
	}
}

// word checks a word from a fixed set. Unknown words are allowed.
func (b *bounds) word(field, value string) { b.text(field, value, maxWord) }

// id checks a run ID. IDs become keys and parts of paths.
func (b *bounds) id(field, value string) { b.plain(field, value, maxID) }

// plain checks text that JSON does not escape: printable ASCII without blanks,
// quotes and backslashes.
func (b *bounds) plain(field, value string, most int) {
	b.text(field, value, most)
	for i := range len(value) {
		if c := value[i]; c <= ' ' || c >= 0x7f || c == '"' || c == '\\' {
			b.fail("%s contains byte %#x; only letters, digits and punctuation are allowed", field, c)
			return
		}
	}
}

func (b *bounds) number(field string, value, least, most int64) {
	if value < least || value > most {
		b.fail("%s is %d; it must be between %d and %d", field, value, least, most)
	}
}

// count checks a number that only grows.
func (b *bounds) count(field string, value int64) { b.number(field, value, 0, maxCount) }

func (b *bounds) small(field string, value int) { b.number(field, int64(value), 0, maxSmall) }

func (b *bounds) partition(field string, value int32) { b.number(field, int64(value), 0, maxPartition) }

func (b *bounds) length(field string, n, most int) {
	if n > most {
		b.fail("%s has %d entries; the limit is %d", field, n, most)
	}
}

// instant checks that a time can be written in UTC.
func (b *bounds) instant(field string, value time.Time) {
	if s := value.Unix(); s < firstInstant || s > lastInstant {
		b.fail("%s is in the year %d by UTC; it must be between 0 and 9999", field, value.UTC().Year())
	}
}

func (b *bounds) duration(field string, value time.Duration) {
	if value < -job.MaxDuration || value > job.MaxDuration {
		b.fail("%s is %v; it must be at most %v", field, value, job.MaxDuration)
	}
}

func (b *bounds) factor(field string, value float64) {
	if !(value >= -maxSmall && value <= maxSmall) {
		b.fail("%s is %v; it must be at most %d", field, value, maxSmall)
	}
}

func (b *bounds) variables(field string, values map[string]string) {
	b.length(field, len(values), job.MaxEnv)
	for name, value := range values {
		b.text(field, name, job.MaxRecord)
		b.text(field, value, job.MaxRecord)
	}
}

// unknown checks the unknown fields of one object.
func (b *bounds) unknown(_ string, fields map[string]any) {
	if len(fields) == 0 {
		return
	}
	if n := sizeOf(fields); n > maxUnknown {
		b.fail("unknown fields take %d bytes; at most %d are kept", n, maxUnknown)
	}
}

// sizeOf estimates the length of a value as JSON.
func sizeOf(value any) int {
	const separators, number = 4, 24
	switch v := value.(type) {
	case string:
		return len(v) + separators
	case map[string]any:
		n := separators
		for name, field := range v {
			n += len(name) + separators + sizeOf(field)
		}
		return n
	case []any:
		n := separators
		for _, element := range v {
			n += sizeOf(element)
		}
		return n
	}
	return number // or a word
}

// inside is called after the check of a struct, and puts its field before the name in an error.
func (b *bounds) inside(field string) {
	if b.err != nil && field != "" {
		b.err = fmt.Errorf("%s.%w", field, b.err)
	}
}

func (b *bounds) fail(format string, args ...any) {
	if b.err == nil {
		b.err = fmt.Errorf(format, args...)
	}
}

// within returns the first violated bound. For a long record it also checks
// that it can be written again.
func within[T any](b *bounds, value []byte, record *T) error {
	if b.err != nil || len(value) <= surelyFits {
		return b.err
	}
	again, err := encode(new(*record)) // a copy, so that short records need not move to the heap
	if err == nil && len(again) > MaxRecord {
		err = fmt.Errorf("the record takes %d bytes when it is written again; the limit is %d", len(again), MaxRecord)
	}
	return err
}
