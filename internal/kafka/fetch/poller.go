package fetch

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Poller reads a topic one fetch at a time, uncommitted and with the markers of transactions. It knows as
// of when it has read everything.
type Poller struct {
	r reader
	// reported is a time at which the brokers that were asked had no record that Poll has not
	// returned. confirmed is the latest such time at which they were also the current leaders.
	reported, confirmed time.Time
	// ends are high watermarks that were asked for at asked, or nil. When they are reached, that becomes reported.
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
	if p.r.leaderCheckDue() {
		if err := p.confirm(ctx); err != nil {
			return nil, err
		}
	}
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
		p.reported, p.ends = asked, nil
	case p.reached(p.ends):
		p.reported, p.ends, p.asked = p.asked, ends, asked
	case len(p.ends) < len(p.r.next):
		p.ends, p.asked = ends, asked
	}
	return records, nil
}

// MayHaveReached reports whether it is worth calling AsOf to learn that the topic was read as of t.
func (p *Poller) MayHaveReached(t time.Time) bool { return !p.reported.Before(t) }

// AsOf returns a time at which the topic had no record that Poll has not returned. It asks other
// brokers, because a leader that was replaced may not know it, and then lacks the latest records.
// After an error, the caller needs a new Poller.
func (p *Poller) AsOf(ctx context.Context) (time.Time, error) {
	if p.confirmed.Equal(p.reported) || !p.r.mayBeReplaced() {
		return p.reported, nil
	}
	err := p.confirm(ctx)
	return p.confirmed, err
}

// confirm returns an error unless the brokers that were read from still lead their partitions.
func (p *Poller) confirm(ctx context.Context) error {
	leaders, err := p.r.locate(ctx)
	for partition, current := range leaders {
		err = cmp.Or(err, current.Err)
		if err == nil && current != p.r.at.Leaders[partition] {
			err = fmt.Errorf("partition %d has a new leader: %w", partition, kerr.NotLeaderForPartition)
		}
	}
	if err != nil {
		return fmt.Errorf("reading topic %s: %w", p.r.topic, err)
	}
	p.confirmed = p.reported
	return nil
}

func (p *Poller) reached(ends map[int32]int64) bool {
	for partition, next := range p.r.next {
		if end, known := ends[partition]; !known || next < end {
			return false
		}
	}
	return true
}
