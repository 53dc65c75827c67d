package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	osexec "os/exec"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/executor"
	"github.com/belfry-cron/belfry/internal/job"
	"github.com/belfry-cron/belfry/internal/run"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/worker"
)

const (
	// fast is the number of runs per second. A small machine could do nothing
	// but start commands at this rate.
	fast = 1000
	// fastEvery is the interval at which each job is due.
	fastEvery = 10 * time.Second
	// fastWarm is the warm-up time, first with a tenth of the jobs and then
	// again with all.
	fastWarm = 90 * time.Second
	// fastPhase is the length of a round.
	fastPhase = 20 * time.Second
)

// lateness runs test/bench/core.
func lateness(ctx context.Context, o options) error {
	if _, err := o.kafka.options(ctx); err != nil {
		return err
	}
	cmd := osexec.CommandContext(ctx, "go", "run", "github.com/belfry-cron/belfry/test/bench/core")
	cmd.Env = append(os.Environ(), "BELFRY_BROKERS="+o.kafka.brokers)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}

// handed lets two schedulers and two workers in this process hand over many
// runs per second (fast). The commands are not executed. At the same time, it
// sets as many timers.
func handed(ctx context.Context, o options) error {
	s, err := o.kafka.siteApart(ctx)
	if err != nil {
		return err
	}
	defer s.close()
	h := newHanding()
	ctx, stop := context.WithCancel(ctx)
	ended := h.members(ctx, stop, s, lead)
	err = h.rounds(ctx, s, o.rounds)
	stop()
	for range cap(ended) {
		err = errors.Join(err, <-ended)
	}
	return err
}

// fastJob returns a job that is due at a random instant of each interval of
// fastEvery.
func fastJob(i int) job.Job {
	return job.Job{
		Name: fmt.Sprintf("fast-%d", i), Schedule: "*/10 * * * * *", Seconds: true, Jitter: fastEvery,
		Cluster: "cluster-a", Command: []string{"true"}, CatchUp: job.CatchUp{Policy: job.CatchUpAll, Window: time.Hour},
	}.WithDefaults()
}

// handing records the runs and when workers were to start them.
type handing struct {
	mu      sync.Mutex
	runs    map[run.ID]run.Run
	claimed map[run.ID]time.Time // time of the last claim
	at      map[run.ID][]time.Time
}

func newHanding() *handing {
	return &handing{runs: map[run.ID]run.Run{}, claimed: map[run.ID]time.Time{}, at: map[run.ID][]time.Time{}}
}

// members starts two schedulers and two workers and returns their results. It
// calls stop as soon as one of them ends, because the measurement needs them
// all.
func (h *handing) members(ctx context.Context, stop func(), s *site, lead time.Duration) <-chan error {
	ended := make(chan error, 4)
	end := func(err error) {
		stop()
		ended <- err
	}
	for i := range 2 {
		go func() {
			end(scheduler.Run(ctx, scheduler.Options{
				Name: fmt.Sprintf("scheduler-%d", i), Kafka: s.kafka, Names: s.names, Shards: shards, Lead: lead,
			}))
		}()
		go func() { end(h.worker(ctx, s, fmt.Sprintf("worker-%d", i))) }()
	}
	return ended
}

// worker runs a worker that does not execute commands.
func (h *handing) worker(ctx context.Context, s *site, name string) error {
	return worker.Run(ctx, worker.Options{
		Name: name, Cluster: "cluster-a", Queues: []run.Queue{run.QueueRuns},
		Slots: 2 * slots, Drain: time.Second, Kafka: s.kafka, Names: s.names, Shards: s.shards,
		Runner: h, OnEvent: h.event,
	})
}

// event records claims and planned starts. The planned start is reported
// immediately before Run.
func (h *handing) event(ev run.Event, r run.Run) {
	now := time.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	if ev.Type == run.EventClaimed {
		h.claimed[r.ID] = now
	}
	if ev.Type == run.EventStarting {
		h.runs[r.ID] = r
	}
}

// Run implements worker.Runner.
func (h *handing) Run(_ context.Context, c executor.Command, _ executor.Output) run.Outcome {
	now := time.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	id := run.ID(c.Identity.RunID)
	h.at[id] = append(h.at[id], now)
	return run.Outcome{State: run.StateSucceeded, StartedAt: now.UTC(), EndedAt: now.UTC()}
}

// rounds warms up, measures and prints the results.
func (h *handing) rounds(ctx context.Context, s *site, n int) error {
	const jobs = fast * int(fastEvery/time.Second)
	for _, share := range []int{jobs / 10, jobs} {
		if err := s.apply(ctx, share, fastJob); err != nil {
			return err
		}
		if err := pause(ctx, fastWarm); err != nil {
			return err
		}
	}
	fmt.Printf("%-14s %8s %6s %8s %9s %9s %9s %9s\n", "", "handed", "lost", "doubled", "p50", "p90", "p99", "worst")
	for round := 1; round <= n; round++ {
		from := time.Now().Add(fastEvery).Truncate(fastEvery)
		timer := beside(spread(from))
		if err := pause(ctx, time.Until(from.Add(fastPhase+fastEvery+settle))); err != nil {
			return err
		}
		late, doubled := h.due(from, from.Add(fastPhase))
		showLate(fmt.Sprintf("timer %d", round), between(timer(), from, from.Add(fastPhase)), 0)
		showLate(fmt.Sprintf("Belfry %d", round), late, doubled)
	}
	return nil
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// settle is the time that the last runs have after the end of a round.
const settle = 10 * time.Second

// due returns the lateness of the runs due in [from, to), and how many were
// started again.
func (h *handing) due(from, to time.Time) (late []time.Duration, doubled int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, at := range h.at {
		if r := h.runs[id]; !r.Due.Before(from) && r.Due.Before(to) {
			late = append(late, at[0].Sub(r.NotBefore))
			doubled += len(at) - 1
		}
	}
	slices.Sort(late)
	return late, doubled
}

// spread returns the due times of a round at equal distances.
func spread(from time.Time) []time.Time {
	var all []time.Time
	for i := range fast * int(fastPhase/time.Second) {
		all = append(all, from.Add(time.Duration(i)*time.Second/fast))
	}
	return all
}

// beside sets a timer for each instant. The returned function returns the
// lateness of the timers that have fired.
func beside(instants []time.Time) func() []late {
	var mu sync.Mutex
	var all []late
	for _, due := range instants {
		time.AfterFunc(time.Until(due), func() {
			now := time.Now()
			mu.Lock()
			defer mu.Unlock()
			all = append(all, late{due: due, by: now.Sub(due)})
		})
	}
	return func() []late {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(all)
	}
}

func showLate(name string, late []time.Duration, doubled int) {
	lost := fast*int(fastPhase/time.Second) - len(late)
	fmt.Printf("%-14s %8d %6d %8d %9s %9s %9s %9s\n", name, len(late), lost, doubled,
		quantile(late, 0.5), quantile(late, 0.9), quantile(late, 0.99), quantile(late, 1))
}
