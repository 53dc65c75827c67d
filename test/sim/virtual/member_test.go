//go:build synctests

package virtual

import (
	"context"
	"errors"
	"hash/fnv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/scheduler"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// member is a running scheduler, worker or server.
type member struct {
	name string
	host *host
	stop context.CancelFunc
	done chan error
}

// program is what a member runs until ctx ends.
type program func(ctx context.Context, m *member, k kafka.Options) error

// launch runs a program on a new host.
func (w *world) launch(name string, network dialFunc, p program) *member {
	ctx, stop := context.WithCancel(context.Background())
	m := &member{name: name, host: newHost(network), stop: stop, done: make(chan error, 1)}
	k := w.kafka
	k.Dialer, k.DialLimiter = m.host.dial, new(kafka.DialLimiter)
	w.members[name] = m
	go func() { m.done <- p(ctx, m, k) }()
	return m
}

// Members with these names have the options of those in `belfry up`.
const upScheduler, upWorker = "scheduler-up", "worker-up"

// start starts a scheduler or a worker.
func (w *world) start(name string) *member {
	return w.launch(name, w.network.DialContext, func(ctx context.Context, m *member, k kafka.Options) error {
		if strings.HasPrefix(name, "scheduler") {
			o := scheduler.Options{Name: name, Kafka: k, Names: w.names, Shards: w.shards, Lead: w.lead}
			if name == upScheduler {
				o.InProcess = func(id string) bool { return id == upWorker }
			}
			return scheduler.Run(ctx, o)
		}
		return worker.Run(ctx, worker.Options{
			Name: name, Cluster: cluster, Queues: []run.Queue{run.QueueRuns, run.QueueRetries}, Slots: w.slots, RetrySlots: w.retrySlots,
			Drain: time.Second, Kafka: k, Names: w.names, Shards: w.shards, Executors: executor.Table{job.KindExec: &commands{world: w, member: m}},
			SlowWhenIdle: name == upWorker,
		})
	})
}

// kill simulates kill -9: the member cannot send anything any more. Its
// goroutines continue for a while.
func (w *world) kill(m *member) {
	m.host.kill()
	m.stop()
	w.corpses = append(w.corpses, m)
	delete(w.members, m.name)
}

// stop simulates SIGTERM, and waits for the end of the member.
func (w *world) stop(m *member) {
	w.t.Helper()
	m.stop()
	if err := <-m.done; err != nil {
		w.t.Errorf("%s: %v", m.name, err)
	}
	delete(w.members, m.name)
}

// stopAll stops the living members, and waits for the killed ones.
func (w *world) stopAll() {
	w.t.Helper()
	for _, m := range w.members {
		w.stop(m)
	}
	require.NoError(w.t, w.bury())
}

// commands simulates commands that only take time. The name of the job and a
// hash of the run determine how long, and the result.
type commands struct {
	world  *world
	member *member
	// output is what each command prints.
	output string
}

// Capabilities implements executor.Executor.
func (*commands) Capabilities() run.Capabilities { return run.Capabilities{} }

// Run implements executor.Executor.
func (c *commands) Run(ctx context.Context, cmd executor.Attempt, out executor.Output) run.Outcome {
	begin := time.Now()
	o := run.Outcome{State: run.StateSucceeded, StartedAt: begin.UTC().Round(0)}
	if c.member.host.dead() {
		return o
	}
	line := check.Line{
		Word: check.WordStart, Job: cmd.Identity.Job, Run: run.ID(cmd.Identity.RunID), Attempt: cmd.Identity.Attempt,
		Fence: cmd.Identity.Fence, Host: c.member.name, At: begin.UTC().Round(0),
	}
	c.world.write(line)
	c.world.noteStart(start{
		job: line.Job, worker: line.Host, attempt: line.Attempt, due: cmd.Identity.Due, at: begin,
		run: line.Run, order: cmd.ParamValues[check.TimerParam],
	})
	if c.output != "" {
		out(executor.Stdout, []byte(c.output))
	}
	length, exit := behaviour(cmd)
	var timeout <-chan time.Time
	if cmd.Timeout > 0 {
		timeout = time.After(cmd.Timeout)
	}
	select {
	case <-time.After(length):
		line.Word, line.At, line.Exit = check.WordEnd, time.Now().UTC().Round(0), exit
		c.world.write(line)
		if o.ExitCode = exit; exit != 0 {
			o.State = run.StateFailed
		}
	case <-timeout:
		o.State, o.ExitCode = run.StateTimedOut, -1
	case <-ctx.Done():
		o.State, o.ExitCode, o.Reason = run.StateCancelled, -1, context.Cause(ctx).Error()
	case <-c.member.host.died:
		o.State, o.ExitCode, o.Reason = run.StateCancelled, -1, errDead.Error()
	}
	o.EndedAt = time.Now().UTC().Round(0)
	return o
}

// behaviour returns the duration of a command and its exit code.
func behaviour(cmd executor.Attempt) (time.Duration, int) {
	h := fnv.New64a()
	_, _ = h.Write([]byte(cmd.Identity.RunID))
	dice := h.Sum64()
	length := 100*time.Millisecond + time.Duration(dice%2000)*time.Millisecond
	switch kind, _, _ := strings.Cut(cmd.Identity.Job, "-"); kind {
	case "quick":
		return 100 * time.Millisecond, 0
	case "retried":
		if cmd.Identity.Attempt == 1 {
			return 100 * time.Millisecond, 1
		}
		return 10 * time.Second, 1
	case "slow":
		return 10 * length, 0
	case "long":
		return 10*time.Minute + 100*length, 0
	case "hung":
		return time.Hour, 0
	case "failing":
		return length, 3
	case "flaky":
		if cmd.Identity.Attempt <= int(dice%3) {
			return length, 1
		}
	}
	return length, 0
}

// bury waits for the goroutines of killed members.
func (w *world) bury() error {
	var errs []error
	for _, m := range w.corpses {
		select {
		case err := <-m.done:
			// It could not report its end, so an error is expected.
			if err != nil {
				w.t.Logf("killed: %s left with %v", m.name, err)
			}
		case <-time.After(10 * time.Minute):
			errs = append(errs, errors.New(m.name+" does not end, though its network is gone"))
		}
	}
	w.corpses = nil
	return errors.Join(errs...)
}
