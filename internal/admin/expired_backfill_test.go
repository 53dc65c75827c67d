package admin_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// threeHours writes three due times of the job a, of which only the second has failed. It returns a dry run for them.
func (b *backends) threeHours() chains.BackfillOptions {
	b.define(hourly("a", "east"))
	first := b.now.Truncate(time.Hour).Add(-4 * time.Hour)
	for i := range 3 {
		due := first.Add(time.Duration(i) * time.Hour)
		r := runs.Ref{ID: run.NewID("a", due, ""), Job: "a", Due: due, Cluster: "east"}
		if i == 1 {
			b.dies(r, run.Event{Trigger: run.TriggerSchedule})
			continue
		}
		ok := &run.Outcome{State: run.StateSucceeded, StartedAt: due, EndedAt: due}
		b.events(r, run.Event{Type: run.EventEnqueued, Trigger: run.TriggerSchedule}, run.Event{Type: run.EventFinished, By: "w1", Outcome: ok})
	}
	return chains.BackfillOptions{From: first, To: first.Add(2 * time.Hour), OnlyMissed: true, DryRun: true}
}

// expireEvents deletes the events that the test has written.
func (b *backends) expireEvents() {
	b.t.Helper()
	var before kadm.Offsets
	for p, end := range b.ends[b.kafka.Topics.Names.Events()] {
		before.AddOffset(b.kafka.Topics.Names.Events(), p, end, -1)
	}
	_, err := kadm.NewClient(b.kafka.Topics.Client).DeleteRecords(b.t.Context(), before)
	require.NoError(b.t, err)
}

func TestOnlyMissedUsesTheHistory(t *testing.T) {
	b := newBackends(t)
	o := b.threeHours()
	b.readers()
	b.expireEvents()

	for _, includeUnknown := range []bool{false, true} {
		o.IncludeUnknown = includeUnknown
		planned, err := b.client.Writer().Backfill(t.Context(), "a", o)
		require.NoError(t, err)
		require.Len(t, planned.First, 1)
		require.WithinDuration(t, o.From.Add(time.Hour), planned.First[0], 0)
	}
}

func TestOnlyMissedRefusesWhatTheHistoryLacks(t *testing.T) {
	for name, expire := range map[string]func(*backends) *direct.Writers{
		"there is none": func(b *backends) *direct.Writers {
			b.expireEvents()
			return b.steer
		},
		"it has not read the events": func(b *backends) *direct.Writers {
			stopped, err := history.Open(b.t.Context(), history.Options{Path: filepath.Join(b.t.TempDir(), "history.db")})
			require.NoError(b.t, err)
			b.t.Cleanup(func() { require.NoError(b.t, stopped.Close()) })
			b.expireEvents()
			return direct.NewWriters(direct.WriterOptions{Topics: b.kafka.Topics, History: runs.HistoryOf(stopped)})
		},
		"it was built afterwards": func(b *backends) *direct.Writers {
			b.expireEvents()
			b.died("a", 5)
			b.serve()
			b.readers()
			return b.served
		},
		"it has pruned the runs": func(b *backends) *direct.Writers {
			b.keepFor = time.Hour
			b.serve()
			b.readers()
			require.Eventually(b.t, func() bool {
				_, pruneErr := b.history.Prune(b.t.Context(), time.Now().Add(time.Hour))
				left, err := b.history.Runs(b.t.Context(), runs.Filter{Job: "a"})
				return pruneErr == nil && err == nil && len(left.Runs) == 0
			}, time.Minute, time.Millisecond)
			b.expireEvents()
			return b.served
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBroker(t)
			o := b.threeHours()
			_, err := expire(b).As(ann()).Backfill(t.Context(), "a", o)
			require.ErrorContains(t, err, "older than the retained history")
		})
	}
}
