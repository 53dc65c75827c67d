package placement_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestPlacementByKind checks that heartbeats alone decide where a kind of action goes, also one
// that this package has never heard of.
func TestPlacementByKind(t *testing.T) {
	p, workers := placement.New(), member.Workers{}
	p.Observe(workers)
	join := func(id string, partition int32, b member.Heartbeat) {
		b.ID, b.Cluster, b.Runs = id, "c", member.Slots{Total: 1, Free: 1, Partitions: []int32{partition}}
		workers[id] = &member.Member{Heartbeat: b, Status: member.StatusLive}
		p.Observe(workers)
	}
	queue := func(kind job.Kind) placement.Target {
		return placement.TargetOf(&job.Job{Cluster: "c", Action: job.Action{Isolation: job.Isolation(kind)}})
	}
	partitions := func(kind job.Kind) map[int32]bool {
		require.Empty(t, p.WhyUnserved(queue(kind)))
		used := map[int32]bool{}
		for fence := range int64(50) {
			_, partition := p.Place(queue(kind), run.Key{ID: "r", Fence: fence}, "", 1)
			used[partition] = true
		}
		return used
	}
	require.Equal(t, run.ReasonNoWorker, p.WhyUnserved(queue("doorbell")))

	join("toy", 1, member.Heartbeat{Executors: []job.Kind{"doorbell"}})
	require.Equal(t, run.ReasonNoIsolation, p.WhyUnserved(queue(job.KindExec)))

	join("says-nothing", 2, member.Heartbeat{})
	require.Equal(t, run.ReasonNoIsolation, p.WhyUnserved(queue(job.KindMicroVM)))

	join("earlier-release", 3, member.Heartbeat{Isolations: []job.Isolation{job.IsolationMicroVM}})
	require.Equal(t, map[int32]bool{1: true}, partitions("doorbell"))
	require.Equal(t, map[int32]bool{2: true, 3: true}, partitions(job.KindExec))
	require.Equal(t, map[int32]bool{3: true}, partitions(job.KindMicroVM))
}

// TestPlacementByLabels checks for any workers that a run is placed if and only if one of them can
// take it, and never for another.
func TestPlacementByLabels(t *testing.T) {
	labels := rapid.MapOf(rapid.SampledFrom([]string{"disk", "zone", "gpu"}), rapid.SampledFrom([]string{"a", "b"}))
	rapid.Check(t, func(t *rapid.T) {
		def := &job.Job{Cluster: "c", Action: job.Action{HTTP: &job.HTTP{}, RunsOn: labels.Draw(t, "runs on")}}
		p, workers := placement.New(), member.Workers{}
		able := map[int32]bool{}
		for partition := range rapid.Int32Range(0, 5).Draw(t, "workers") {
			b := member.Heartbeat{ID: fmt.Sprint("w", partition), Cluster: "c", Reads: job.Version3, Labels: labels.Draw(t, "labels")}
			b.Runs.Free = rapid.IntRange(0, 3).Draw(t, "free")
			offers, owns := rapid.Bool().Draw(t, "offers"), rapid.Bool().Draw(t, "owns")
			if offers {
				b.Executors = []job.Kind{job.KindHTTP}
			}
			if owns {
				b.Runs.Partitions = []int32{partition}
			}
			if offers && owns && def.MissingLabels(b.Labels) == nil {
				able[partition] = true
			}
			workers[b.ID] = &member.Member{Heartbeat: b, Status: member.StatusLive}
		}
		p.Observe(workers)
		q := placement.TargetOf(def)
		// Each misdelivery rules out one worker, so a run comes to rest between two snapshots.
		for fence := range int64(len(able)) {
			require.Empty(t, p.WhyUnserved(q))
			id, partition := p.Place(q, run.Key{ID: "r", Fence: fence}, "", 1)
			require.True(t, able[partition], "placed for %s", id)
			delete(able, partition)
			p.NoteReturned(q, id, &run.Event{Type: run.EventReturned, Reason: run.ReasonNoLabel, By: "other"})
		}
		require.True(t, run.Reason(p.WhyUnserved(q)).LacksWorker(), p.WhyUnserved(q))
	})
}
