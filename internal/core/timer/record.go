package timer

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// A timer has the same form in memory as in its record, so that millions of them are small and quick to
// load. The form is a series of varints, and of texts behind their lengths:
//
//	version epoch partition timestamp  parameters (name value)…  changes (result time at-time request run)…

const recordVersion = 1

// The keys in the topic timer-state that are not those of timers.
const (
	CursorKey  = "~cursor"
	AnswersKey = "~answers"
)

// Errors of Decode.
var (
	ErrVersion = errors.New("the timer was written by a later release")
	ErrDamaged = errors.New("the record of the timer is damaged")
)

// Name identifies a timer.
type Name struct{ Job, Key string }

// RecordKey returns the key of the timer's record. The name of a job has no blank.
func (n Name) RecordKey() string { return n.Job + " " + n.Key }

// NameOf is the reverse of RecordKey. It returns false for other keys.
func NameOf(recordKey string) (n Name, ok bool) {
	n.Job, n.Key, ok = strings.Cut(recordKey, " ")
	return n, ok
}

// Write is a record for the topic timer-state. A nil Value deletes the timer.
type Write struct {
	Name
	Value []byte
}

// changes returns the results that a story can have. Records hold their indexes.
func changes() []Result { return []Result{Set, Replaced, Cancelled, Fired, TooLate} }

// Encode returns the value of the record of t. epoch is that of its Table.
func (t *Timer) Encode(epoch int64) []byte {
	b := make([]byte, 0, 128)
	number := func(n int64) { b = binary.AppendVarint(b, n) }
	text := func(s string) { number(int64(len(s))); b = append(b, s...) }
	number(recordVersion)
	number(epoch)
	number(int64(t.origin.Partition))
	number(t.origin.Timestamp)
	number(int64(len(t.Params)))
	for _, name := range slices.Sorted(maps.Keys(t.Params)) {
		text(name)
		text(t.Params[name])
	}
	number(int64(len(t.Story)))
	for _, c := range t.Story {
		number(int64(slices.Index(changes(), c.Result)))
		number(c.Time.UnixMilli())
		number(c.At.UnixMilli() - c.Time.UnixMilli())
		number(int64(c.request))
		text(string(c.Run))
	}
	return b
}

// Decode is the reverse of Encode.
func Decode(key, value string) (t Timer, epoch int64, err error) { return decode(key, value, true) }

func decode(key, value string, withParams bool) (t Timer, epoch int64, err error) {
	d := decoder{rest: value}
	if d.number() > recordVersion {
		return t, 0, ErrVersion
	}
	t.Key, epoch = key, d.number()
	t.origin = Origin{int32(d.number()), d.number()}
	for range d.upTo(run.MaxTimerParams) {
		if name, text := d.text(), d.text(); withParams {
			if t.Params == nil {
				t.Params = map[string]string{}
			}
			t.Params[name] = text
		}
	}
	for range d.upTo(MaxStory) {
		result, ms := changes()[d.upTo(len(changes())-1)], d.number()
		t.Story = append(t.Story, Change{
			Result: result, Time: time.UnixMilli(ms).UTC(), At: time.UnixMilli(ms + d.number()).UTC(), request: uint64(d.number()), Run: run.ID(d.text()),
		})
	}
	if d.failed || d.rest != "" || len(t.Story) == 0 || len(key) > run.MaxTimerKey {
		return Timer{}, 0, ErrDamaged
	}
	return t, epoch, nil
}

// decoder returns zeros for what it cannot read.
type decoder struct {
	rest   string
	failed bool
}

func (d *decoder) number() int64 {
	n, size := binary.Varint([]byte(d.rest[:min(len(d.rest), binary.MaxVarintLen64)]))
	d.rest, d.failed = d.rest[max(size, 0):], d.failed || size <= 0
	return n
}

func (d *decoder) upTo(most int) int {
	n := d.number()
	if n < 0 || n > int64(most) || n > int64(len(d.rest)) {
		d.failed = true
		return 0
	}
	return int(n)
}

func (d *decoder) text() (s string) {
	n := d.upTo(run.MaxTimerParams)
	s, d.rest = d.rest[:n], d.rest[n:]
	return s
}
