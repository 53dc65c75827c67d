package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// goalTimers must be pending in goalTimerBytes each.
	goalTimers, goalTimerBytes = 5_000_000, 300
	// timerSets are set, and timerBurst are due at once.
	timerSets, timerBurst = 100_000, 20_000
	timerJob              = "expire"
)

func (b *bench) timersInUp(ctx context.Context) error { return b.timers(ctx, 100, b.inUp) }

func (b *bench) timersOnKafka(ctx context.Context) error {
	policy, err := b.messagePolicy()
	if err != nil {
		return err
	}
	return b.timers(ctx, 1000, b.membersOnKafka(policy))
}

// timers measures one job whose timers send messages, up to a read_committed consumer. test/bench/river
// measures the same of river.
func (b *bench) timers(ctx context.Context, goal float64, start starter) error {
	metrics := []metric{{name: "µs/set", limit: 100}, {name: "µs/firing", limit: 1000}, {name: "p50 ms"}, {name: "p99 ms", limit: goal}}
	return b.inRounds(ctx, metrics, start, func(ctx context.Context, in *installation) ([]float64, error) {
		got := &arrivals{late: map[int64][]time.Duration{}}
		to, err := openTopic(ctx, in, got.add)
		if err != nil {
			return nil, err
		}
		defer to.close()
		set, err := in.fillTimers(ctx, to.action, timerSets)
		if err != nil {
			return nil, err
		}
		due := time.Now().Add(2 * lead).Truncate(time.Second)
		err = in.setTimers(ctx, "burst", timerBurst, due, 0)
		var late []time.Duration
		for ; err == nil && len(late) < timerBurst; late = got.between(due, time.Now().Add(time.Second)) {
			if err = site.Wait(ctx, time.Second); time.Since(due) > readyLimit {
				err = fmt.Errorf("%d of %d timers have fired", len(late), timerBurst)
			}
		}
		from, span := time.Now().Add(lead).Truncate(time.Second), b.span(20*time.Second)
		if err := errors.Join(err, in.setTimers(ctx, "steady", perSecond*int(span.Seconds()), from, time.Second/perSecond)); err != nil {
			return nil, err
		}
		p50, p99, err := got.quantiles(ctx, from, span)
		return []float64{set, 1000 * milliseconds(slices.Max(late)) / timerBurst, p50, p99}, err
	})
}

// setTimers writes n requests, whose times are step apart.
func (in *installation) setTimers(ctx context.Context, prefix string, n int, first time.Time, step time.Duration) error {
	written := kgo.AbortingFirstErrPromise(in.client)
	for i := range n {
		value, err := topic.EncodeTimerRequest(run.TimerRequest{
			Job: timerJob, Type: run.TimerSet, Key: fmt.Sprintf("%s-%07d", prefix, i), At: first.Add(time.Duration(i) * step), Params: map[string]string{"reason": "unpaid"},
		})
		if err != nil {
			return err
		}
		in.client.Produce(ctx, &kgo.Record{Topic: in.names.Timers(), Value: value}, written.Promise())
	}
	return written.Err()
}

// fillTimers applies the job and sets n timers for tomorrow. It returns the microseconds that each has taken.
func (in *installation) fillTimers(ctx context.Context, action job.Action, n int) (float64, error) {
	action.Timers, action.Params = &job.Timers{MaxPending: job.MaxPending}, job.Params{"reason": {}}
	err := in.apply(ctx, 1, func(int) job.Job { return job.Job{Name: timerJob, Cluster: "cluster-a", Action: action}.WithDefaults() })
	if err := errors.Join(err, in.awaitTimers(ctx)); err != nil {
		return 0, err
	}
	began := time.Now()
	err = errors.Join(in.setTimers(ctx, "order", n, began.Add(24*time.Hour), time.Millisecond), in.awaitTimers(ctx))
	each := 1000 * milliseconds(time.Since(began)) / float64(n)
	err = errors.Join(err, site.Wait(ctx, 3*time.Second)) // the count is written once a second
	state, errState := jobs.ReadState(ctx, in.topics(), timerJob)
	if err = errors.Join(err, errState); err == nil && state.PendingTimers != n {
		err = fmt.Errorf("%d of %d timers are pending", state.PendingTimers, n)
	}
	return each, err
}

func (in *installation) topics() *scan.Topics {
	return &scan.Topics{Kafka: in.kafka, Client: in.client, Names: in.names, Shards: shards}
}

// awaitTimers returns when the shard has answered a request, and so has applied all earlier ones.
func (in *installation) awaitTimers(ctx context.Context) error {
	w := direct.NewWriters(direct.WriterOptions{Topics: in.topics()}).As(access.Principal{Name: "bench", Role: access.Operator})
	for {
		results, err := w.ChangeTimers(ctx, timerJob, []run.TimerRequest{{Type: run.TimerCancel, Key: "none"}})
		if err != nil || results[0].Result != timers.Accepted {
			return err
		}
	}
}

// pendingTimers kills a scheduler with many timers and starts it again, while jobs in all shards run each second.
func (b *bench) pendingTimers(ctx context.Context) error {
	const jobs = 24
	metrics := []metric{{name: "µs/set", limit: 100}, {name: "ready s"}, {name: "loaded s"}, {name: "bytes/timer", limit: goalTimerBytes}, {name: "worst run ms"}}
	start := func(ctx context.Context, _ string) (*installation, error) { return b.onKafka(ctx) }
	return b.withoutBaseline().inRounds(ctx, metrics, start, func(ctx context.Context, in *installation) ([]float64, error) {
		p, err := in.startScheduler(ctx, b.current)
		if err != nil {
			return nil, err
		}
		empty, errEmpty := resident(p.Pid())
		_, errWorker := in.Start("worker-1", "worker", "--cluster", "cluster-a", "--slots", "64")
		set, err := in.fillTimers(ctx, job.Action{Command: []string{"true"}}, b.pending)
		if err := errors.Join(errEmpty, errWorker, err, in.apply(ctx, jobs, in.stamps.jobs(everySecond)), site.Wait(ctx, 2*lead)); err != nil {
			return nil, err
		}
		p.Kill()
		killed := time.Now()
		if p, err = in.startScheduler(ctx, b.current); err != nil {
			return nil, err
		}
		ready, err := time.Since(killed), in.awaitTimers(ctx)
		loaded := time.Since(killed)
		full, errFull := resident(p.Pid())
		from, seconds := killed.Truncate(time.Second), int((loaded + 40*time.Second).Seconds()) // beyond what was staged
		finished, errRuns := in.finished(ctx, jobs*seconds, from, from.Add(time.Duration(seconds)*time.Second))
		if len(finished) != jobs*seconds {
			errRuns = errors.Join(errRuns, fmt.Errorf("%d of %d scheduled runs succeeded", len(finished), jobs*seconds))
		}
		var worst time.Duration
		for _, ev := range finished {
			worst = max(worst, ev.Outcome.StartedAt.Sub(ev.Due))
		}
		return []float64{set, ready.Seconds(), loaded.Seconds(), float64(full-empty) / float64(b.pending), milliseconds(worst)}, errors.Join(err, errFull, errRuns)
	})
}
