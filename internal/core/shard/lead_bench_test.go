package shard_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// BenchmarkLead measures the cost of a longer lead for a shard with 1,000 jobs
// that are due every second: the memory and the size of the states, the time
// that a new owner needs to read them, and the number of records after an edit.
func BenchmarkLead(b *testing.B) {
	for _, lead := range []time.Duration{5 * time.Second, 30 * time.Second} {
		b.Run(lead.String(), func(b *testing.B) {
			s := newStaged(b, lead)
			bytes, states := 0, [][]byte(nil)
			s.core.States(func(st jobstate.JobState) {
				value, err := topic.EncodeState(st)
				require.NoError(b, err)
				bytes, states = bytes+len(value), append(states, value)
			})
			for b.Loop() {
				next := shard.New(shard.Config{Shard: 3, By: "s2", Lead: lead}, nil)
				for _, value := range states {
					st, err := topic.DecodeState(value)
					require.NoError(b, err)
					next.Restore(&st)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Milliseconds())/float64(b.N), "ms/load")
			b.ReportMetric(s.heap/float64(s.core.Unfinished()), "B/run")
			b.ReportMetric(float64(bytes)/1e6, "MB/states")
			b.ReportMetric(float64(s.edit(b)), "records/edit")
		})
	}
}

// staged is a shard with all runs staged that the lead allows.
type staged struct {
	core *shard.Shard
	now  time.Time
	heap float64
}

func newStaged(b *testing.B, lead time.Duration) *staged {
	s := &staged{core: shard.New(shard.Config{Shard: 3, By: "s1", Lead: lead}, nil), now: midnight()}
	inputs := []shard.Input{shard.JobsLoaded{}}
	for i := range 1000 {
		inputs = append(inputs, shard.JobChanged{Name: everySecond(i).Name, Job: everySecond(i), AppliedAt: s.now})
	}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for offset := int64(0); ; {
		effects := s.core.Step(inputs, s.now)
		inputs = nil
		for _, q := range effects.Enqueue {
			offset++
			inputs = append(inputs, shard.Reported{Offset: offset, Event: run.Event{
				Type: run.EventClaimed, Job: q.Run.Job, Run: q.Run.ID, Cluster: q.Run.Cluster, Due: q.Run.Due, Attempt: 1,
				Fence: q.Run.Fence, At: s.now, By: "worker-1", Incarnation: 1795229940000000000, Heartbeat: 731, Claim: offset,
			}})
		}
		if wake, _ := s.core.Wake(); len(inputs) == 0 && wake.After(s.now) {
			break
		}
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	require.Equal(b, 1000*int(lead/time.Second), s.core.Unfinished())
	s.heap = float64(after.HeapAlloc) - float64(before.HeapAlloc)
	return s
}

func everySecond(i int) *job.Job {
	j := job.Default()
	j.Name, j.Cluster, j.Schedule, j.Seconds = fmt.Sprintf("nightly-report-%04d", i), "cluster-a", "* * * * * *", true
	j.Command = []string{"/bin/sh", "-c", fmt.Sprintf("report %d", i)}
	j = j.WithDefaults()
	return &j
}

// edit changes a job, and its worker drops the recalled runs. It returns the
// number of records that both have written.
func (s *staged) edit(b *testing.B) int {
	j := everySecond(0)
	j.Description, j.Retries = "another", 3
	effects := s.core.Step([]shard.Input{shard.JobChanged{Name: j.Name, Job: j, AppliedAt: s.now}}, s.now)
	records := effects.Records()
	var drops []shard.Input
	for _, c := range effects.Control {
		drops = append(drops, shard.Reported{Offset: 1 << 30, Event: run.Event{
			Type: run.EventDropped, Job: j.Name, Run: c.Run, Cluster: c.Cluster, Attempt: 1, Fence: c.Fence, At: s.now,
			By: "worker-1", Incarnation: 1795229940000000000, Reason: c.Reason,
		}})
	}
	require.NotEmpty(b, drops)
	effects = s.core.Step(drops, s.now)
	require.Len(b, effects.Enqueue, len(drops))
	return records + len(drops) + effects.Records() + len(effects.Enqueue) // which their worker claims
}
