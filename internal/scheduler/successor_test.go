package scheduler_test

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// measured returns the sum of the series of a gauge or counter.
func measured(t *testing.T, reg *prometheus.Registry, name string) (sum float64) {
	t.Helper()
	families, err := reg.Gather()
	require.NoError(t, err)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == name {
				sum += m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	return sum
}

// jobsOfOne returns names of jobs that stay with the scheduler "one" when "two" comes.
func jobsOfOne(n int) (names []string) {
	owners := member.Assign([]string{"one", "two"}, shards)
	for name := "a"; len(names) < n; name += "a" {
		if owners[topic.Partition(name, shards)] == "one" {
			names = append(names, name)
		}
	}
	return names
}

func (w *world) awaitGauge(name string, want float64) {
	w.t.Helper()
	require.Eventually(w.t, func() bool { return measured(w.t, w.metrics, name) == want }, time.Minute, 10*time.Millisecond, name)
}

// startTwo starts the scheduler "two", and waits until it has taken half of the shards from "one".
func (w *world) startTwo() {
	w.t.Helper()
	w.metrics = prometheus.NewRegistry()
	w.start("two")
	w.awaitGauge("belfry_scheduler_shards", shards/2)
}

// TestSuccessorSeesChangedJobs changes jobs just before their owner stops.
func TestSuccessorSeesChangedJobs(t *testing.T) {
	conform(t, func(w *world) {
		names := jobsOfOne(3)
		ticking, deleted, added := names[0], names[1], names[2]
		w.follow()
		stop := w.start("one")
		w.define(deleted, "")
		w.apply(ticking)
		runs := w.receive(ticking, 1)
		w.startTwo()
		w.produce(w.names.Jobs(), deleted, nil)
		w.define(added, "")
		const givenUp = "belfry_scheduler_given_up_total"
		before := measured(w.t, w.metrics, givenUp) // the two may have fenced each other when the second came
		stop()
		w.awaitGauge("belfry_scheduler_shards", shards)
		for taken := time.Now(); runs[len(runs)-1].StagedAt.Before(taken); {
			runs = append(runs, w.receive(ticking, 1)...)
		}
		requireRow(w.t, runs)
		w.answered(w.ask("in vain", deleted))
		require.Equal(w.t, w.ask("first", added), w.receive(added, 1)[0].ID)
		require.Zero(w.t, measured(w.t, w.metrics, givenUp)-before, "a take-over failed")
	})
}

// TestSuccessorCorrectsStateAheadOfEvents writes a state that has read beyond the end of the events, as
// after a power cut. The new owner must correct it, or it would ignore the job's reports.
func TestSuccessorCorrectsStateAheadOfEvents(t *testing.T) {
	conform(t, func(w *world) {
		name := jobsOfOne(1)[0]
		w.follow()
		stop := w.start("one")
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Read: 1000})
		require.NoError(w.t, err)
		w.produce(w.names.State(), name, value)
		w.startTwo()
		stop()
		w.awaitGauge("belfry_scheduler_shards", shards)
		w.apply(name)
		require.Eventually(w.t, func() bool { return measured(w.t, w.metrics, "belfry_scheduler_ended_total") > 0 }, time.Minute, 10*time.Millisecond)
	})
}
