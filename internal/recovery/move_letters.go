package recovery

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// The ID of a dead letter without a run is a position: that of the record which it is about, or else its own.
// Neither means the same on another Kafka.

// renameLetter marks the topic of the record that a letter is about as an old one. Otherwise the letter
// would hide one about the record that gets the same position on the new Kafka.
func (m *move) renameLetter(value []byte) []byte {
	d, err := topic.DecodeDeadLetter(value)
	if err != nil || !m.to.Names.Owns(d.Topic) || d.Topic == m.to.Names.Notices() {
		return value
	}
	d.Topic = fmt.Sprintf("old-%.6s.%s", digest(m.fromID), d.Topic)
	renamed, err := topic.EncodeDeadLetter(d)
	if err != nil { // the name has become too long
		return value
	}
	return renamed
}

// closeLetters closes the letters without a run that are closed in the source, under their IDs on the new Kafka.
func (m *move) closeLetters(ctx context.Context) error {
	source, err := m.readLetters(ctx, m.from)
	if err != nil || len(source.closings) == 0 {
		return err
	}
	target, err := m.readLetters(ctx, m.to)
	if err != nil {
		return err
	}
	closed := source.closingsByDigest(m.mirrored)
	var records []*kgo.Record
	for _, l := range target.letters {
		sum := topic.DeadDigest(&l.DeadLetter)
		closing, wanted := closed[sum]
		_, done := target.closings[l.Subject()]
		if !wanted || done {
			continue
		}
		place, _ := topic.ParsePosition(l.ID) // every ID is one
		closing.Topic, closing.Partition, closing.Offset = place.Topic, place.Partition, place.Offset
		closing.Closes.Digest = sum
		value, err := topic.EncodeDeadLetter(closing)
		if err != nil {
			return fmt.Errorf("closing the dead letter %s: %w", l.ID, err)
		}
		records = append(records, &kgo.Record{Topic: m.to.Names.Dead(), Key: []byte(l.ID), Value: value})
	}
	if err := produce(ctx, m.to.Client, m.to.Names, records...); err != nil {
		return fmt.Errorf("closing the copied dead letters: %w", err)
	}
	return nil
}

// letterLog has the letters without a run, and the records that close them by their Subject.
type letterLog struct {
	letters  []dead.Letter
	closings map[run.ID]run.DeadLetter
}

// readLetters reads the dead topics of the source, or their counterparts on the new Kafka.
func (m *move) readLetters(ctx context.Context, t *scan.Topics) (*letterLog, error) {
	clusters, err := m.usedClusters(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the old clusters: %w", err)
	}
	names := map[string]string{m.from.Names.Dead(): t.Names.Dead()}
	for _, cluster := range clusters {
		names[m.from.Names.DeadOf(cluster)] = t.Names.DeadOf(cluster)
	}
	found := &letterLog{closings: map[run.ID]run.DeadLetter{}}
	for inSource, name := range names {
		if !m.has(inSource) {
			continue
		}
		err := fetch.ReadAll(ctx, t.Kafka, name, nil, fetch.ReadResolved, func(r *kgo.Record) error {
			found.add(t.Names, r)
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", name, err)
		}
	}
	return found, nil
}

func (g *letterLog) add(names topic.Names, r *kgo.Record) {
	d, err := topic.DecodeDeadLetter(r.Value)
	if err != nil || d.Run != nil {
		return
	}
	l := dead.NewLetter(names, topic.Position{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}, d)
	if d.Closes == nil {
		g.letters = append(g.letters, l)
		return
	}
	g.closings[l.Settlement().Dead] = d
}

// closingsByDigest returns the closing of each closed letter. A closing without a digest is matched by its ID.
// A mirror has changed the letters' own positions, so there it counts if all letters of its instant are closed.
func (g *letterLog) closingsByDigest(mirrored bool) map[string]run.DeadLetter {
	closed := map[string]run.DeadLetter{}
	closingsAt := map[int64][]run.DeadLetter{}
	for _, c := range g.closings {
		if c.Closes.Digest != "" {
			closed[c.Closes.Digest] = c
			continue
		}
		at := c.Closes.Written.UnixMicro()
		closingsAt[at] = append(closingsAt[at], c)
	}
	lettersAt := map[int64]int{}
	for _, l := range g.letters {
		lettersAt[l.At.UnixMicro()]++
	}
	for _, l := range g.letters {
		sum, at := topic.DeadDigest(&l.DeadLetter), l.At.UnixMicro()
		_, byDigest := closed[sum]
		closing, byID := g.closings[l.Subject()]
		keptID := !mirrored || l.Topic != ""
		switch {
		case byDigest:
		case byID && keptID:
			closed[sum] = closing
		case len(closingsAt[at]) >= lettersAt[at]:
			closed[sum] = closingsAt[at][0]
		}
	}
	return closed
}
