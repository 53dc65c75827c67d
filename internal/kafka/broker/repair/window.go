package repair

import (
	"math"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// windowSize is how many batches of a producer a broker remembers.
const windowSize = 5

// sequenceWindow is an entry in kfake's seq_windows.json.
type sequenceWindow struct {
	PID       int64                     `json:"pid"`
	Topic     string                    `json:"topic"`
	Partition int32                     `json:"partition"`
	Entries   [windowSize]sequenceEntry `json:"entries"`
	Count     uint8                     `json:"count"`
	At        uint8                     `json:"at"`
	Epoch     int16                     `json:"epoch"`
	Seen      bool                      `json:"seen"`
	Next      int32                     `json:"next_seq"`
}

type sequenceEntry struct {
	First  int32 `json:"first_seq"`
	Next   int32 `json:"next_seq"`
	Offset int64 `json:"offset"`
}

// windows contains the windows of a partition, by producer.
type windows map[int64]*windowAt

type windowAt struct {
	sequenceWindow
	written int64 // timestamp of the last batch
}

func (w windows) add(b disk.Batch) {
	if b.Control() || b.PID() < 0 || b.FirstSequence() < 0 {
		return
	}
	at := w[b.PID()]
	if at == nil || at.Epoch != b.Epoch() {
		at = &windowAt{sequenceWindow: sequenceWindow{PID: b.PID(), Epoch: b.Epoch(), Seen: true}}
		w[b.PID()] = at
	}
	next := int32((int64(b.FirstSequence()) + int64(b.Records())) % math.MaxInt32)
	at.Entries[at.At] = sequenceEntry{First: b.FirstSequence(), Next: next, Offset: b.FirstOffset()}
	at.At = (at.At + 1) % windowSize
	at.Count = min(at.Count+1, windowSize)
	at.Next, at.written = next, b.MaxTimestamp()
}

// recent returns the windows of producers that have written after since, in
// milliseconds since 1970.
func (w windows) recent(p *disk.Partition, since int64) []sequenceWindow {
	var all []sequenceWindow
	for _, at := range w {
		if at.written < since {
			continue
		}
		at.Topic, at.Partition = p.Topic, p.Number
		all = append(all, at.sequenceWindow)
	}
	return all
}
