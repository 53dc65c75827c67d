package conformance

import (
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// members returns all members according to their heartbeats.
func (w *world) members() []member.Member {
	w.t.Helper()
	var v member.View
	require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.kafka, w.names.Members(), nil, fetch.ReadUncommitted, func(r *kgo.Record) error {
		if b, err := topic.DecodeHeartbeat(r.Value); err == nil {
			v.Observe(r.Partition, b)
		}
		return nil
	}))
	return v.Members()
}

// member returns one member according to its heartbeats.
func (w *world) member(name string) (found member.Member) {
	w.t.Helper()
	for _, m := range w.members() {
		if m.ID == name {
			found = m
		}
	}
	return found
}

// owned returns the number of shards that the scheduler owns according to its
// heartbeats.
func (w *world) owned(name string) int { return len(w.member(name).Shards) }
