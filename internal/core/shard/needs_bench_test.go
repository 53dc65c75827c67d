package shard_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// graph is a shard whose signals come back to it, and whose runs all succeed.
type graph struct {
	tb     testing.TB
	core   *shard.Shard
	now    time.Time
	offset int64
	// seen, if it is set, is called with the effects of each Step.
	seen          func(*shard.Effects)
	runs, records int
}

func newGraph(tb testing.TB, jobs ...*job.Job) *graph {
	g := &graph{tb: tb, core: shard.New(shard.Config{Shard: 3, By: "s1"}, nil), now: midnight()}
	inputs := []shard.Input{shard.JobsLoaded{}, roomy()}
	for _, j := range jobs {
		inputs = append(inputs, shard.JobChanged{Name: j.Name, Job: j, AppliedAt: g.now})
	}
	g.settle(inputs...)
	return g
}

// everyMinute returns a job that is due each minute, or that follows the first of its needs.
func everyMinute(name string, needs ...string) *job.Job {
	j := job.Default()
	j.Name, j.Cluster, j.Schedule, j.Command = name, "cluster-a", "* * * * *", []string{"true"}
	for _, need := range needs {
		j.Schedule, j.Needs = "", append(j.Needs, job.Need{Job: need})
	}
	j = j.WithDefaults()
	return &j
}

func (g *graph) report(ev run.Event) shard.Input {
	g.offset++
	return shard.Reported{Event: ev, Offset: g.offset}
}

// settle steps until there is nothing left to decide at g.now.
func (g *graph) settle(inputs ...shard.Input) {
	for round := 0; ; round++ {
		effects := g.core.Step(inputs, g.now)
		if effects.Empty() {
			return
		}
		if round == 100 {
			g.tb.Fatalf("the shard does not come to rest: %d runs, %d events, %d signals", len(effects.Enqueue), len(effects.Events), len(effects.Signals))
		}
		if g.seen != nil {
			g.seen(&effects)
		}
		g.runs, g.records, inputs = g.runs+len(effects.Enqueue), g.records+effects.Records(), nil
		for _, ev := range effects.Signals {
			inputs = append(inputs, g.report(ev))
		}
		for i := range effects.Enqueue {
			r := &effects.Enqueue[i].Run
			ev := run.Event{Type: run.EventClaimed, Job: r.Job, Run: r.ID, Due: r.Due, Fence: r.Fence, Attempt: r.Attempt, By: "worker-1", Incarnation: 1, At: g.now}
			inputs = append(inputs, g.report(ev))
			ev.Type, ev.Outcome = run.EventFinished, &run.Outcome{State: run.StateSucceeded}
			inputs = append(inputs, g.report(ev))
		}
	}
}

// minute lets the next due time come, and runs all jobs.
func (g *graph) minute() {
	g.now = g.now.Add(time.Minute)
	g.settle()
}

// encodeAll encodes the events, signals and states of a Step, and returns their size.
func encodeAll(tb testing.TB, f *shard.Effects) (bytes int) {
	count := func(value []byte, err error) {
		require.NoError(tb, err)
		bytes += len(value)
	}
	for _, ev := range f.Events {
		count(topic.EncodeEvent(ev))
	}
	for _, ev := range f.Signals {
		count(topic.EncodeEvent(ev))
	}
	for _, st := range f.States {
		count(topic.EncodeState(st))
	}
	return bytes
}

func heapInUse() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}

// BenchmarkNeeds measures a due time of a graph with the encoding of its records, and the memory of
// the shard, for each edge. Half of the jobs have needs, and each of the others as many dependants.
func BenchmarkNeeds(b *testing.B) {
	for _, fanIn := range []int{2, 20} {
		for _, edges := range []int{1000, 10_000} {
			b.Run(fmt.Sprintf("fan-in=%d/edges=%d", fanIn, edges), func(b *testing.B) {
				before, n := heapInUse(), edges/fanIn
				var jobs []*job.Job
				for i := range n {
					needs := make([]string, fanIn)
					for k := range needs {
						needs[k] = fmt.Sprintf("upstream-%d", (i+k)%n)
					}
					jobs = append(jobs, everyMinute(fmt.Sprintf("upstream-%d", i)), everyMinute(fmt.Sprintf("dependant-%d", i), needs...))
				}
				g, bytes := newGraph(b, jobs...), 0
				g.seen, g.records = func(f *shard.Effects) { bytes += encodeAll(b, f) }, 0
				for b.Loop() {
					g.minute()
				}
				require.Equal(b, 2*n*b.N, g.runs)
				perEdge := func(total float64) float64 { return total / float64(b.N*edges) }
				b.ReportMetric(perEdge(float64(b.Elapsed().Microseconds())), "µs/edge")
				b.ReportMetric(perEdge(float64(g.records)), "records/edge")
				b.ReportMetric(perEdge(float64(bytes)), "written-B/edge")
				b.ReportMetric((heapInUse()-before)/float64(edges), "heap-B/edge")
				runtime.KeepAlive(g)
			})
		}
	}
}

// TestJobsWithoutNeedsCostNoMoreRecords checks that a job that neither has needs nor is needed
// costs a run and an event for each due time, and a state for each checkpoint, also beside a graph.
func TestJobsWithoutNeedsCostNoMoreRecords(t *testing.T) {
	const minutes = 10
	for name, others := range map[string][]*job.Job{"alone": nil, "beside a graph": {everyMinute("a"), everyMinute("b", "a")}} {
		t.Run(name, func(t *testing.T) {
			g, records := newGraph(t, append(others, everyMinute("plain"))...), map[string]int{}
			count := func(kind, job string) {
				if job == "plain" {
					records[kind]++
				}
			}
			g.seen = func(f *shard.Effects) {
				for i := range f.Enqueue {
					count("run", f.Enqueue[i].Run.Job)
				}
				for _, ev := range f.Events {
					count(string(ev.Type), ev.Job)
				}
				for _, ev := range f.Signals {
					count("signal", ev.Job)
					count("signal", ev.Signal.From)
				}
				for _, st := range f.States {
					count(fmt.Sprintf("state of version %d", st.RecordVersion()), st.Job)
				}
			}
			for range minutes {
				g.minute()
			}
			require.Equal(t, minutes*(1+len(others)), g.runs)
			require.Equal(t, map[string]int{"run": minutes, "enqueued": minutes, "state of version 1": minutes}, records)
		})
	}
}

func TestIntakeHurriesForNeeds(t *testing.T) {
	g := newGraph(t, everyMinute("a"), everyMinute("b", "a"), everyMinute("plain"))
	query := run.Event{Type: run.EventSignal, Job: "a", Signal: &run.Signal{
		Kind: run.SignalQuery, From: "b", Need: job.Need{Job: "a"}, Query: &run.Query{Run: "r", Due: g.now.Add(time.Hour), Until: g.now.Add(2 * time.Hour)},
	}}
	answer := func(v run.Verdict) run.Event {
		return run.Event{Type: run.EventSignal, Job: "b", Signal: &run.Signal{Kind: run.SignalAnswer, Answer: &run.Answer{Status: run.NeedStatus{Verdict: v}}}}
	}
	in := shard.NewIntake(5 * time.Second)
	wait := func(ev run.Event) time.Duration {
		in.Take([]shard.Input{g.report(run.Event{Type: run.EventClaimed, Job: "a"}), g.report(ev)}, shard.Offsets{})
		d, _ := in.Wait(g.core, g.now, 0)
		in.Next(0)
		return d
	}
	const usual, urgent = 250 * time.Millisecond, 10 * time.Millisecond
	require.Equal(t, usual, wait(run.Event{Type: run.EventFinished, Job: "a"}), "nothing waits for it")
	require.Equal(t, urgent, wait(query))
	g.settle(g.report(query))
	require.Equal(t, urgent, wait(run.Event{Type: run.EventFinished, Job: "a"}))
	require.Equal(t, usual, wait(run.Event{Type: run.EventFinished, Job: "plain"}))
	require.Equal(t, usual, wait(answer(run.VerdictWait)))
	require.Equal(t, urgent, wait(answer(run.VerdictMet)))
}
