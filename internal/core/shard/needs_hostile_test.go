package shard_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// forger makes signals and links that the codec reads, and that no shard would write. It draws from
// few values, so that they often refer to each other.
type forger struct{ *rand.Rand }

func oneOf[T any](f forger, of ...T) T { return of[f.IntN(len(of))] }

func someOf[T any](f forger, draw func() T) (all []T) {
	for range f.IntN(4) {
		all = append(all, draw())
	}
	return all
}

func (f forger) name() string { return oneOf(f, "a", "b", "c", "missing") }

func (f forger) instant() time.Time {
	near := midnight().Add(time.Duration(f.IntN(6)-1) * time.Minute)
	return oneOf(f, near, near, near, near, near.Add(1), time.Time{}, near.AddDate(-50, 0, 0), near.AddDate(100, 0, 0))
}

func (f forger) id() run.ID {
	return run.NewID(oneOf(f, "b", "c"), midnight().Add(time.Duration(f.IntN(3))*time.Minute), "")
}

func (f forger) need() job.Need {
	return job.Need{Job: f.name(), On: oneOf(f, "", "", "", job.OnAlways, job.OnFailure), Match: oneOf(f, "", "", job.MatchAll)}
}

func (f forger) result() run.Result {
	return oneOf(f, run.ResultPending, run.ResultSucceeded, run.ResultFailed, run.ResultUnknown, run.ResultNotDue, run.ResultNone, "other")
}

func (f forger) failure() *run.Failure {
	return oneOf(f, nil, &run.Failure{Job: f.name(), Run: f.id(), Due: f.instant(), Via: someOf(f, f.name)})
}

func (f forger) timing() *run.Inherited {
	timing := job.Timing{Schedule: oneOf(f, "", "0 * * * * *", "0 0 0 30 2 *", "@every 90s", "nonsense"), Timezone: oneOf(f, "", "UTC", "Nowhere")}
	return oneOf(f, nil, &run.Inherited{Timing: timing, Via: someOf(f, f.name)})
}

func (f forger) query() run.Query {
	return run.Query{Run: f.id(), Due: f.instant(), Until: f.instant(), After: f.instant(), Exact: f.IntN(2) == 0, Chain: oneOf(f, "", "x"), From: f.instant()}
}

func (f forger) entry() needs.Entry {
	return needs.Entry{Due: f.instant(), Through: f.instant(), Result: f.result(), Run: f.id(), Chain: oneOf(f, "", "x"), At: f.instant(), Failure: f.failure()}
}

func (f forger) signal() run.Event {
	q, need := f.query(), f.need()
	status := run.NeedStatus{Job: f.name(), Result: f.result(), Verdict: oneOf(f, run.VerdictMet, run.VerdictNever, run.VerdictWait, ""), Failure: f.failure()}
	sig := &run.Signal{
		Kind: oneOf(f, run.SignalSubscribe, run.SignalUnsubscribe, run.SignalQuery, run.SignalChainDone, run.SignalAnswer, run.SignalTiming, "other"),
		From: oneOf(f, need.Job, need.Job, f.name(), ""), Need: need, Follows: f.IntN(2) == 0, Timing: f.timing(), Since: f.instant(), Query: oneOf(f, nil, &q, &q),
		Answer: oneOf(f, nil, &run.Answer{Run: f.id(), Status: status, Outputs: map[string]string{"x": "y"}, Retry: f.IntN(2) == 0}),
	}
	return run.Event{Type: run.EventSignal, Job: f.name(), At: midnight(), Signal: oneOf(f, nil, sig, sig, sig, sig, sig)}
}

func (f forger) links() *jobstate.Links {
	l := &jobstate.Links{Needs: someOf(f, f.need), Timing: f.timing(), RetryAt: f.instant()}
	l.Results = someOf(f, f.entry)
	l.Follows = len(l.Needs) > 0 && f.IntN(2) == 0
	l.Chained = someOf(f, func() needs.ChainedRun { return needs.ChainedRun{Entry: f.entry(), Needs: someOf(f, f.name)} })
	l.Waiting = someOf(f, func() jobstate.Waiting {
		return jobstate.Waiting{
			ID: f.id(), Due: f.instant(), Trigger: oneOf(f, run.TriggerSchedule, run.TriggerManual, run.TriggerBackfill), Backfill: oneOf(f, "", "", "gone"),
			Until: f.instant(), Failure: f.failure(), Unmet: someOf(f, func() jobstate.Unmet { return jobstate.Unmet{Job: f.name()} }),
		}
	})
	l.Dependants = someOf(f, func() needs.Dependant {
		return needs.Dependant{Job: f.name(), Need: f.need(), Follows: f.IntN(2) == 0, Queries: someOf(f, func() needs.OpenQuery {
			return needs.OpenQuery{Query: f.query(), Early: f.IntN(2) == 0}
		})}
	})
	return oneOf(f, nil, l, l, l)
}

// TestForgedSignalsAndLinks requires that the shard does not crash, comes to rest, writes states that
// the next owner can read, and keeps running a job that has nothing to do with them.
func TestForgedSignalsAndLinks(t *testing.T) {
	seeds := uint64(500)
	if testing.Short() {
		seeds = 100
	}
	for seed := range seeds {
		f := forger{rand.New(rand.NewPCG(seed, 1))}
		scheduled := everyMinute("c", "a", "b")
		scheduled.Schedule = "* * * * *"
		var states []jobstate.JobState
		var inputs []shard.Input
		for _, j := range []*job.Job{everyMinute("a"), everyMinute("b", "a"), scheduled, everyMinute("plain")} {
			st := jobstate.JobState{Job: j.Name, Version: j.Version(), Through: midnight().Add(-time.Minute), Fence: 1}
			inputs = append(inputs, shard.JobChanged{Name: j.Name, Job: j, Replayed: true})
			if j.Name != "plain" {
				st.Links = f.links()
				edited := *j
				edited.Retries = 1
				inputs = append(inputs, someOf(f, func() shard.Input {
					return shard.JobChanged{Name: j.Name, Job: oneOf(f, nil, j, &edited), AppliedAt: midnight()}
				})...)
			}
			states = append(states, throughCodec(t, st, topic.EncodeState, topic.DecodeState))
		}
		g, plain := &graph{tb: t, core: shard.New(shard.Config{Shard: 3, By: "s1"}, states), now: midnight()}, 0
		g.seen = func(effects *shard.Effects) {
			encodeAll(t, effects)
			for _, st := range effects.States {
				throughCodec(t, st, topic.EncodeState, topic.DecodeState)
			}
			for i := range effects.Enqueue {
				if effects.Enqueue[i].Run.Job == "plain" {
					plain++
				}
			}
		}
		require.NotPanics(t, func() {
			g.settle(append(inputs, shard.JobsLoaded{}, roomy())...)
			for range 3 {
				for range 15 {
					g.settle(g.report(throughCodec(t, f.signal(), topic.EncodeEvent, topic.DecodeEvent)))
				}
				g.minute()
			}
		}, "seed %d", seed)
		require.Equal(t, 4, plain, "seed %d", seed)
	}
}

func throughCodec[T any](t *testing.T, record T, encode func(T) ([]byte, error), decode func([]byte) (T, error)) T {
	t.Helper()
	value, err := encode(record)
	require.NoError(t, err)
	record, err = decode(value)
	require.NoError(t, err, "%s", value)
	return record
}
