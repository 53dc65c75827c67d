package fetch

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Poller reads a topic one fetch at a time, uncommitted and with the markers of transactions. It knows as
// of when it has read everything.
type Poller struct {
	r reader
	// AsOf is a time at which the topic had no record that Poll has not returned.
	AsOf time.Time
	// ends are high watermarks that were asked for at asked, or nil. When they are reached, that becomes AsOf.
	ends  map[int32]int64
	asked time.Time
}

// NewPoller begins at the offsets, or at the nearest that the partitions have. cl must not fetch otherwise.
func NewPoller(ctx context.Context, cl *kgo.Client, topic string, from map[int32]int64) (*Poller, error) {
	p := &Poller{r: reader{topic: topic, from: maps.Clone(from), isolation: ReadResolved, follow: true, cl: cl, decompressor: kgo.DefaultDecompressor()}}
	if err := p.r.begin(ctx); err != nil {
		return nil, fmt.Errorf("reading topic %s: %w", topic, err)
	}
	for partition, end := range p.r.until {
		p.r.next[partition] = min(p.r.next[partition], end)
	}
	return p, nil
}

// Next returns the offsets at which the next Poll begins.
func (p *Poller) Next() map[int32]int64 { return maps.Clone(p.r.next) }

// Poll waits for records for at most that long. After an error, the caller needs a new Poller.
func (p *Poller) Poll(ctx context.Context, wait time.Duration) (records []*kgo.Record, err error) {
	asked, ends := time.Now(), map[int32]int64{}
	p.r.wait = max(wait, 1) // zero would mean the default
	answers, err := p.r.fetch(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading topic %s: %w", p.r.topic, err)
	}
	for _, a := range answers {
		records, ends[a.partition] = append(records, a.records...), a.high
		p.r.advance(a)
	}
	switch {
	case p.reached(ends):
		p.AsOf, p.ends = asked, nil
	case p.reached(p.ends):
		p.AsOf, p.ends, p.asked = p.asked, ends, asked
	case len(p.ends) < len(p.r.next):
		p.ends, p.asked = ends, asked
	}
	return records, nil
}

func (p *Poller) reached(ends map[int32]int64) bool {
	for partition, next := range p.r.next {
		if end, known := ends[partition]; !known || next < end {
			return false
		}
	}
	return true
}
