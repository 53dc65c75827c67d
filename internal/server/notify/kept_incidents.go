package notify

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// Notices expire after 30 days, and a host may be down for longer. A job's state remembers its incidents, but a host
// has no state. So the open incidents of hosts are also kept in the access topic, which is compacted.

// readKept adds the incidents of hosts that are stored in the access topic to known. It must run before the topic of
// notices is read, because that has the newer changes.
func (m *Monitor) readKept(ctx context.Context, known *incidents) error {
	latest := map[string][]byte{}
	err := fetch.ReadAll(ctx, m.Topics.Kafka, m.Topics.Names.Access(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		if id, ok := strings.CutPrefix(string(r.Key), run.HostIncidentKeyPrefix); ok {
			latest[id] = r.Value
		}
		return nil
	})
	for id, value := range latest {
		if n, err := topic.DecodeNotice(value); err == nil { // a tombstone is none
			known.fold(n)
			known.kept[id] = keptAs(known.open[id])
		}
	}
	return err
}

// keep updates the access topic for the incidents of hosts that have opened, changed or ended since the last call.
func (m *Monitor) keep(ctx context.Context, known *incidents) error {
	var records []*kgo.Record
	record := func(id string, value []byte) {
		records = append(records, &kgo.Record{Topic: m.Topics.Names.Access(), Key: []byte(run.HostIncidentKeyPrefix + id), Value: value})
	}
	kept := map[string]string{}
	for id, in := range known.open {
		if !in.latest.AboutHost() {
			continue
		}
		kept[id] = keptAs(in)
		if kept[id] == known.kept[id] {
			continue
		}
		n := in.latest
		n.To = slices.Sorted(maps.Keys(in.lost))
		value, err := topic.EncodeNotice(n)
		if err != nil {
			return err
		}
		record(id, value)
	}
	for id := range known.kept {
		if _, open := kept[id]; !open {
			record(id, nil)
		}
	}
	known.kept = kept
	return m.produce(ctx, records...)
}

// keptAs returns the ID of an incident's latest notice and the names of its targets, as one string. If that changes,
// the stored record is out of date. in may be nil.
func keptAs(in *incident) string {
	if in == nil {
		return ""
	}
	return in.latest.ID + " " + strings.Join(slices.Sorted(maps.Keys(in.lost)), " ")
}
