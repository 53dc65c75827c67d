package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/belfry-cron/belfry/test/harness/observe"
	"github.com/belfry-cron/belfry/test/harness/site"
)

//go:embed jobs.yaml
var jobFile string

// exitRunFailed is the exit code of `belfry run --follow` for a run that did not succeed.
const exitRunFailed = 5

type step struct {
	title, text string
	run         func(context.Context) error
}

func (t *tour) steps() []step {
	steps := []step{
		{"Two schedulers and three workers", "Each is a separate process that talks only to Kafka. There is no leader.", t.startMembers},
		{"Five jobs", "Two are due every second, and record each start in the file \"journal\". The others run when asked.", t.applyJobs},
		{"Two workers share a queue", "Each run of tick-a goes to one of the two workers of cluster-a.", t.shareQueue},
		{"Jobs go to their clusters", "tick-b names cluster-b, so only worker-b1 runs it.", t.ownCluster},
		{"A job that always fails", "The job is retried twice. Then it becomes a dead letter: a failed run that you can run again.", t.alwaysFail},
		{"A flaky job", "Its first attempt fails and its second succeeds, so the run succeeds.", t.failOnce},
		{"A long job does not delay others", "The job uses one of a worker's slots for an hour. Other runs use the remaining slots.", t.runLong},
		{"A scheduler is killed", "The jobs are divided into eight groups, called shards. scheduler-2 owns some of them, and will take over the rest.", t.killScheduler},
		{"A worker is killed", "This worker is running the long job. The other worker restarts that job, and takes over the whole queue.", t.killWorker},
	}
	if t.kafka != nil {
		steps = append(steps, step{"A broker is killed", "Kafka pauses until it has new leaders. Workers got their runs ahead of time, so jobs keep starting.", t.killBroker})
	}
	return append(steps,
		step{"The metrics record what happened", "The remaining scheduler has counted its runs, and those that it took back from the killed worker.", t.metrics},
		step{"Was anything lost or doubled?", "The journal must have a line for each second and each tick job. The commands wrote it, not Belfry.", t.verdict},
	)
}

func (t *tour) walk(ctx context.Context, pause time.Duration) error {
	steps := t.steps()
	for i, s := range steps {
		if i > 0 {
			if err := site.Wait(ctx, pause); err != nil {
				return err
			}
		}
		fmt.Printf("\n== %d of %d: %s\n%s\n\n", i+1, len(steps), s.title, s.text)
		if err := s.run(ctx); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

func (t *tour) startMembers(ctx context.Context) error {
	free, err := observe.Free(1)
	if err != nil {
		return err
	}
	t.metricsAddr = free[0]
	scheduler := "scheduler --lead " + lead.String()
	err = errors.Join(
		t.start("scheduler-1", scheduler),
		t.start("scheduler-2", scheduler+" --metrics-addr "+t.metricsAddr),
		t.start("worker-a1", "worker --cluster cluster-a"),
		t.start("worker-a2", "worker --cluster cluster-a"),
		t.start("worker-b1", "worker --cluster cluster-b"),
	)
	if err != nil {
		return err
	}
	// Until the schedulers have loaded their shards, a warning follows the table.
	return t.show(ctx, "members", `(?s)( live .*){5}`, ` live .*\n*$`)
}

func (t *tour) applyJobs(ctx context.Context) error {
	if err := os.WriteFile("jobs.yaml", []byte(jobFile), 0o600); err != nil {
		return err
	}
	fmt.Printf("$ cat jobs.yaml\n%s\n", jobFile)
	return t.do(ctx, "apply -f jobs.yaml", 0)
}

func (t *tour) shareQueue(ctx context.Context) error {
	return t.show(ctx, "runs tick-a --state succeeded -n 8", "worker-a1", "worker-a2")
}

func (t *tour) ownCluster(ctx context.Context) error {
	return t.show(ctx, "runs tick-b --state succeeded -n 4", `(?s)(worker-b1.*){4}`)
}

func (t *tour) alwaysFail(ctx context.Context) error {
	if err := t.do(ctx, "run always-fails --follow", exitRunFailed); err != nil {
		return err
	}
	return t.show(ctx, "dead list", "always-fails")
}

func (t *tour) failOnce(ctx context.Context) error {
	return t.do(ctx, "run flaky --follow", 0)
}

func (t *tour) runLong(ctx context.Context) error {
	if err := t.do(ctx, "run long", 0); err != nil {
		return err
	}
	if _, err := t.workerOfLong(ctx); err != nil {
		return err
	}
	if err := t.showNextTicks(ctx, 4); err != nil {
		return err
	}
	return t.show(ctx, "runs long --state running", "worker-a")
}

func (t *tour) killScheduler(ctx context.Context) error {
	const shards = "^belfry_scheduler_shards[ {]"
	if err := t.showMetrics(ctx, shards, ` [1-7]\n`); err != nil {
		return err
	}
	t.kill("scheduler-1")
	return t.showMetrics(ctx, shards, ` 8\n`)
}

func (t *tour) killWorker(ctx context.Context) (err error) {
	t.killedWorker, err = t.workerOfLong(ctx)
	if err != nil {
		return err
	}
	t.kill(t.killedWorker)
	survivor, err := t.workerOfLong(ctx)
	if err != nil {
		return err
	}
	if err := t.show(ctx, "runs long --state running", survivor); err != nil {
		return err
	}
	return t.showNextTicks(ctx, 4)
}

func (t *tour) killBroker(ctx context.Context) error {
	fmt.Printf("$ kill -9 %d  # broker-1\n", t.kafka.Pids()["broker-1"])
	if err := t.kafka.Kill(0); err != nil {
		return err
	}
	t.lastKill = time.Now()
	return t.showNextTicks(ctx, 12)
}

func (t *tour) metrics(ctx context.Context) error {
	return t.showMetrics(ctx, "^belfry_scheduler_(ended|lost|retries)_total.* [1-9]", "ended_total", "lost_total")
}

func (t *tour) verdict(ctx context.Context) error {
	// Runs are dispatched one lead ahead. Only later due times prove that the survivors dispatch too.
	until := t.lastKill.Add(lead + 3*time.Second)
	if now := time.Now(); now.After(until) {
		until = now
	}
	fmt.Printf("Counting the due times up to %s UTC.\n\n", until.UTC().Format(time.TimeOnly))
	counted, err := t.awaitTicks(ctx, until)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	fmt.Printf("%d due times: %d lost, %d doubled.\n", counted.due, counted.lost, counted.doubled)
	if counted.retried > 0 {
		fmt.Printf("%d had begun on the killed worker and ran again, as \"on_lost: retry\" asks.\n", counted.retried)
	}
	if counted.doubled > 0 {
		return errors.Join(err, errors.New("due times were doubled"))
	}
	return err
}

// workerOfLong waits until the job long has started on a worker that lives, and returns its name.
func (t *tour) workerOfLong(ctx context.Context) (worker string, err error) {
	err = retry(ctx, func() error {
		starts, err := readJournal()
		for _, s := range starts {
			if s.job == "long" && s.worker != t.killedWorker {
				worker = s.worker
				return nil
			}
		}
		return errors.Join(err, errors.New("the job long has not started"))
	})
	return worker, err
}

// showNextTicks waits for the next n due times, and lists the latest runs of tick-a.
func (t *tour) showNextTicks(ctx context.Context, n int) error {
	until := time.Now().Add(time.Duration(n) * time.Second)
	if _, err := t.awaitTicks(ctx, until); err != nil {
		return err
	}
	return t.show(ctx, fmt.Sprintf("runs tick-a --state succeeded -n %d", n), "tick-a")
}

// awaitTicks waits until all due times up to an instant are in the journal.
func (t *tour) awaitTicks(ctx context.Context, until time.Time) (counted tally, err error) {
	err = retry(ctx, func() error {
		starts, err := readJournal()
		if err != nil {
			return err
		}
		counted = tally{}
		for _, job := range []string{"tick-a", "tick-b"} {
			counted.add(starts, job, until, t.killedWorker)
		}
		if counted.lost > 0 {
			return fmt.Errorf("%d due times are missing from the journal", counted.lost)
		}
		return nil
	})
	return counted, err
}
