package topic_test

import (
	"crypto/ed25519"
	"encoding/json/jsontext"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/signature"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// TestRecordsOfTheReleaseKeepTheirBytes compares versions, signatures and records with those
// that release b836665 made of the same jobs. Only the order of a run's keys is free, and
// runs have gained due_offset_ms, unsigned_labels, uses_reserve, delay_costs_runs and stuck_after_ms, which that release ignores. So it does with the start of
// a deadline that no rule asks for, and with a state's clock, creation and zone.
func TestRecordsOfTheReleaseKeepTheirBytes(t *testing.T) {
	set, err := jobfile.Parse([]jobfile.File{{Name: "jobs.yaml", Data: read(t, "testdata/released/jobs.yaml")}})
	require.NoError(t, err)
	now := time.Date(2026, 12, 26, 12, 0, 0, 0, time.UTC)
	var got strings.Builder
	for _, j := range set.Jobs {
		got.WriteString(recordsOf(t, j, now))
		j.Signature, err = signature.Sign(&j, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), now.Add(time.Hour))
		require.NoError(t, err)
		got.WriteString(recordsOf(t, j, now))
	}
	require.Equal(t, sortRunKeys(t, string(read(t, "testdata/released/records.txt"))), sortRunKeys(t, got.String()))
}

// recordsOf returns j's record, and the runs and the state that a shard writes when it is asked
// for a run with a variable and for a replay.
func recordsOf(t *testing.T, j job.Job, now time.Time) string {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\nversion %s\ndigest %s\n", j.Name, j.Version(), j.Digest())
	add := func(kind string, value []byte, err error) {
		require.NoError(t, err)
		fmt.Fprintf(&b, "%s %s\n", kind, value)
	}
	value, err := topic.EncodeJob(topic.Job{AppliedAt: now, AppliedBy: "ada", Job: j})
	add("job", value, err)
	stored, err := topic.DecodeJob(value)
	require.NoError(t, err)

	for _, r := range []run.Request{
		{Type: run.RequestRun, ID: "plain", Job: j.Name, At: now},
		{Type: run.RequestRun, ID: "variable", Job: j.Name, At: now, Env: map[string]string{"TOKEN": "mine"}},
		{Type: run.RequestReplay, ID: "replay", Job: j.Name, At: now, Due: now.Add(-time.Hour), Definition: &j},
	} {
		s := shard.New(shard.Config{Shard: 3, By: "scheduler-1", Lead: time.Second}, nil)
		effects := s.Step([]shard.Input{
			shard.JobChanged{Name: j.Name, Job: &stored.Job, AppliedAt: now}, shard.JobsLoaded{}, shard.Requested{Request: r},
		}, now)
		require.Len(t, effects.Enqueue, 1)
		require.Equal(t, map[string]time.Duration{"Europe/Berlin": time.Hour}[j.Timezone], effects.Enqueue[0].Run.DueOffset)
		effects.Enqueue[0].Run.DueOffset = 0
		require.Equal(t, j.Schedule != "" && !strings.HasPrefix(j.Schedule, "@at"), !effects.Enqueue[0].Run.PreviousDue.IsZero(), j.Name)
		effects.Enqueue[0].Run.PreviousDue, effects.Enqueue[0].Run.PreviousDueOffset = time.Time{}, 0
		require.Equal(t, j.MaxParallel > 0, effects.Enqueue[0].Run.UsesReserve)
		effects.Enqueue[0].Run.UsesReserve = false
		require.Equal(t, j.Overlap == job.OverlapSkip || j.Overlap == job.OverlapReplace || j.MaxUnfinished > 0, effects.Enqueue[0].Run.DelayCostsRuns)
		effects.Enqueue[0].Run.DelayCostsRuns = false
		require.Equal(t, j.ExpectedDuration > 0, effects.Enqueue[0].Run.StuckAfter > 0)
		effects.Enqueue[0].Run.StuckAfter = 0
		if j.Signature == "" && len(j.Secrets) > 0 {
			require.Equal(t, j.Labels, effects.Enqueue[0].Run.UnsignedLabels)
			effects.Enqueue[0].Run.UnsignedLabels = nil
		}
		value, err = topic.EncodeRun(effects.Enqueue[0].Run)
		add("run", value, err)
		require.Len(t, effects.States, 1)
		if w := effects.States[0].Watch; w != nil {
			require.Equal(t, []time.Time{now, now}, []time.Time{w.ExpectFrom, w.DoneByFrom})
			w.ExpectFrom, w.DoneByFrom = time.Time{}, time.Time{}
		}
		beforeCreation := effects.States[0].Clock.Unstarted // a replay divides it
		require.Zero(t, beforeCreation[0].From)
		require.Equal(t, now, beforeCreation[len(beforeCreation)-1].To)
		effects.States[0].Clock.Unstarted = nil
		require.Equal(t, run.Creation{Fence: now.UnixMicro(), At: now}, effects.States[0].Created)
		effects.States[0].Created = run.Creation{}
		require.Equal(t, map[string]time.Duration{"Europe/Berlin": time.Hour}[j.Timezone], effects.States[0].Zone.Offset)
		effects.States[0].Zone = jobstate.Zone{}
		value, err = topic.EncodeState(effects.States[0])
		add("state", value, err)
	}
	return b.String()
}

func sortRunKeys(t *testing.T, records string) string {
	t.Helper()
	lines := strings.Split(records, "\n")
	for i, line := range lines {
		if text, ok := strings.CutPrefix(line, "run "); ok {
			value := jsontext.Value(text)
			require.NoError(t, value.Format(jsontext.ReorderRawObjects(true)))
			lines[i] = "run " + string(value)
		}
	}
	return strings.Join(lines, "\n")
}
