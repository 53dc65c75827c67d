package shard_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/job"
	"github.com/belfry-cron/belfry/internal/run"
	"github.com/belfry-cron/belfry/internal/shard"
)

// TestAStandbyDecidesLikeAnyNewOwner preloads the first records of the jobs before there are states.
func TestAStandbyDecidesLikeAnyNewOwner(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		records := rapid.SliceOf(rapid.Custom(handledRecord)).Draw(t, "records")
		early := rapid.IntRange(0, len(records)).Draw(t, "preloaded")
		cold, warm := shard.New(shard.Config{By: "s"}, nil), shard.New(shard.Config{By: "s"}, nil)
		for _, in := range records[:early] {
			warm.Preload(in)
		}
		var aside []shard.Input
		for _, name := range jobNames() {
			st := shard.JobState{Job: name, Through: midnight(), Fence: 7}
			switch rapid.SampledFrom([]string{"lost", "deleted", "known", "aside"}).Draw(t, "state") {
			case "lost":
				continue
			case "known":
				st.Version = "0123456789ab"
			case "aside":
				aside = append(aside, shard.SetAside{Job: name, Reason: run.ReasonOversized})
			}
			cold.Restore(st)
			warm.Restore(st)
		}
		loaded := []shard.Input{shard.JobsLoaded{}}
		want := decisions(cold, slices.Concat(aside, records, loaded))
		got := decisions(warm, slices.Concat(aside, []shard.Input{shard.JobsPreloaded{}}, records[early:], loaded))
		require.Empty(t, cmp.Diff(want, got, cmpopts.EquateEmpty()))
	})
}

// handledRecord returns a record of the jobs that an earlier owner has handled.
func handledRecord(t *rapid.T) shard.Input {
	name := rapid.SampledFrom(jobNames()).Draw(t, "job")
	kind := rapid.SampledFrom([]string{"tombstone", "unreadable", "invalid", "* * * * *", "*/2 * * * *"}).Draw(t, "kind")
	switch kind {
	case "tombstone":
		return shard.JobChanged{Name: name, Replayed: true}
	case "unreadable":
		return shard.Unreadable{Job: name, Replayed: true}
	}
	j := job.Job{Name: name, Schedule: kind, Cluster: "cluster-a", Command: []string{"echo", kind}}
	if rapid.Bool().Draw(t, "watched") {
		j.Notify = []job.Notify{{When: []job.When{job.WhenFailed}, To: []string{"chat"}}}
	}
	return shard.JobChanged{Name: name, Job: new(j.WithDefaults()), Replayed: true}
}

// decisions returns what a new owner writes in three minutes. Jobs that are due at the same time
// may be decided in any order.
func decisions(s *shard.Shard, inputs []shard.Input) (all []shard.Effects) {
	for minute := range 3 {
		f := s.Step(inputs, midnight().Add(time.Duration(minute+1)*time.Minute))
		slices.SortStableFunc(f.Enqueue, func(a, b shard.Enqueue) int { return strings.Compare(a.Run.Job, b.Run.Job) })
		slices.SortStableFunc(f.Events, func(a, b run.Event) int { return strings.Compare(a.Job, b.Job) })
		slices.SortStableFunc(f.States, func(a, b shard.JobState) int { return strings.Compare(a.Job, b.Job) })
		all, inputs = append(all, f), nil
	}
	return all
}
