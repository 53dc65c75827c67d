package faults

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// A run is due every step seconds. The jobs take turns, so that several shards have work.
	step, jobs = 2, 5
	// patience is how long after the faults the last run may end. A busy node needs minutes for
	// the pods that an outage has held back.
	patience = 6 * time.Minute
)

// Creations counts the containers or Jobs that an engine or an API server has created.
type Creations struct {
	mu        sync.Mutex
	byAttempt map[string]int
}

// Add counts one for an attempt, which is written RUN-ATTEMPT.
func (c *Creations) Add(attempt string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byAttempt == nil {
		c.byAttempt = map[string]int{}
	}
	c.byAttempt[attempt]++
}

func (c *Creations) counts() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.byAttempt)
}

// awaitNext waits until another attempt has created something, and at most for a step.
func (c *Creations) awaitNext(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, step*time.Second)
	defer cancel()
	for before := len(c.counts()); len(c.counts()) == before; {
		if site.Wait(ctx, 5*time.Millisecond) != nil {
			return
		}
	}
}

// RequireOnePerAttempt runs jobs under the faults, and then stops the members. It requires that
// each due time succeeds, and that no attempt creates two things. action holds the jobs' fields
// in YAML's flow style; it should take a few seconds, so that the faults hit some runs.
func (s *Scenario) RequireOnePerAttempt(action string, created *Creations) {
	t, file := s.t, "jobs:\n"
	for i := range jobs {
		file += fmt.Sprintf("  - {name: job-%d, cluster: %s, schedule: '%d-59/%d * * * * *', seconds: true, catch_up: {policy: all, window: 1h}, "+
			"retries: 10, retry_backoff: {initial: 1s, factor: 1}, %s}\n", i, s.in.Cluster, i*step, jobs*step, action)
	}
	require.NoError(t, s.in.Apply(t.Context(), "jobs.yaml", file))
	from := time.Now().Add(5 * time.Second).Truncate(step * time.Second).UTC()
	s.Inject(from, func(seconds int) {
		site.Until(t, from.Add(time.Duration(seconds)*time.Second))
		created.awaitNext(t.Context())
	})
	healed := time.Now()
	ends, losses := s.awaitEnds(from)
	s.Leave()

	counts := created.counts()
	for attempt, n := range counts {
		require.Equal(t, 1, n, "created for %s", attempt)
	}
	retried := 0
	for _, ev := range ends {
		state, _ := ev.Final()
		require.Equal(t, run.StateSucceeded, state, "%+v", ev)
		require.Contains(t, counts, fmt.Sprintf("%s-%d", ev.Run, ev.Attempt))
		retried += min(ev.Attempt-1, 1)
	}
	require.NotEmpty(t, losses, "no fault has hit a run")
	last := slices.MaxFunc(ends, func(a, b run.Event) int { return a.At.Compare(b.At) })
	t.Logf("figure: %d due times succeeded, %d in a later attempt, the last %s after %s of faults; each of %d attempts created one; losses: %v",
		len(ends), retried, last.At.Sub(healed).Round(time.Second), healed.Sub(from).Round(time.Second), len(counts), losses)
}

// awaitEnds returns the final events of the runs that were due during the faults, and how often
// attempts were lost, by reason.
func (s *Scenario) awaitEnds(from time.Time) (ends []run.Event, losses map[string]int) {
	losses = map[string]int{}
	open := map[run.ID]bool{}
	for second := 0; second < Seconds; second += step {
		due := from.Add(time.Duration(second) * time.Second)
		open[run.NewID(fmt.Sprint("job-", due.Second()/step%jobs), due, "")] = true
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	s.in.Follow(ctx, func(ev *run.Event) {
		if ev.Type == run.EventLost {
			losses[ev.Reason]++
		}
		if _, final := ev.Final(); final && open[ev.Run] {
			ends = append(ends, *ev)
			delete(open, ev.Run)
		}
		if len(open) == 0 {
			cancel()
		}
	})
	require.Empty(s.t, open, "runs have not ended")
	return ends, losses
}
