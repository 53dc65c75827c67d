package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/ports"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// goalWorkers must all start a job with each within goalEachMS of its due time.
	goalWorkers, goalEachMS = 50, 2000
	eachEvery               = 10 * time.Second
	eachSpan                = 6 * eachEvery
)

// schedulerOnKafka is the starter of a scheduler without workers.
func (b *bench) schedulerOnKafka(ctx context.Context, bin string) (*installation, error) {
	in, err := b.onKafka(ctx)
	if err != nil {
		return nil, err
	}
	if _, err = in.startScheduler(ctx, bin); err != nil {
		in.close()
	}
	return in, err
}

// startHosts starts n workers with the label role=host, and waits until they are ready.
func (in *installation) startHosts(ctx context.Context, n int) ([]*site.Process, error) {
	args := []string{"worker", "--cluster", "cluster-a", "--label", "role=host", "--brokers", strings.Join(in.kafka.Brokers, ",")}
	if sasl := in.kafka.SASL; sasl.User != "" {
		args = append(args, "--sasl-mechanism", sasl.Mechanism, "--sasl-user", sasl.User, "--sasl-password-file", sasl.PasswordFile)
	}
	workers, metrics := make([]*site.Process, n), make([]string, n)
	for i := range workers {
		addr, err := ports.Address()
		if err != nil {
			return nil, err
		}
		// An address of its own keeps the connections of the other workers from taking the port.
		metrics[i] = fmt.Sprintf("127.1.%d.%d", i/250, 1+i%250) + strings.TrimPrefix(addr, "127.0.0.1")
		if workers[i], err = in.Start(fmt.Sprint("host-", i), slices.Concat(args, []string{"--metrics-addr", metrics[i]})...); err != nil {
			return nil, err
		}
	}
	for i, p := range workers {
		if err := awaitReady(ctx, p, metrics[i]); err != nil {
			return nil, err
		}
	}
	return workers, nil
}

// inRounds compares what measure returns for a new installation in each round.
func (b *bench) inRounds(ctx context.Context, metrics []metric, start starter, measure func(context.Context, *installation) ([]float64, error)) error {
	_, err := b.compare(metrics, func(bin string) ([]float64, error) {
		in, err := start(ctx, bin)
		if err != nil {
			return nil, err
		}
		defer in.close()
		return measure(ctx, in)
	})
	return err
}

func (b *bench) eachInUp(ctx context.Context) error    { return b.each(ctx, b.inUp) }
func (b *bench) eachOnKafka(ctx context.Context) error { return b.each(ctx, b.schedulerOnKafka) }

// each measures how late the workers start a job with each, and os/exec as many commands.
func (b *bench) each(ctx context.Context, start starter) error {
	metrics := []metric{{name: "os/exec p99 ms"}, {name: "p50 ms"}, {name: "worst ms"}}
	if b.workers == goalWorkers {
		metrics[2].limit = goalEachMS
	}
	return b.inRounds(ctx, metrics, start, b.eachRound)
}

func (b *bench) eachRound(ctx context.Context, in *installation) ([]float64, error) {
	if _, err := in.startHosts(ctx, b.workers); err != nil {
		return nil, err
	}
	bare, err := b.spawn(ctx, b.workers)
	if err != nil {
		return nil, err
	}
	j := everySecond(0)
	j.Schedule, j.Seconds, j.Each, j.RunsOn = "@every "+eachEvery.String(), false, job.EachWorker, map[string]string{"role": "host"}
	if err := in.apply(ctx, 1, in.stamps.jobs(func(int) job.Job { return j })); err != nil {
		return nil, err
	}
	// Ignore the first due times, while the queues grow with the workers.
	span := b.span(eachSpan)
	from := time.Now().Add(span/2 + eachEvery).Truncate(eachEvery)
	want := b.workers * int(span/eachEvery)
	finished, err := in.finished(ctx, want, from, from.Add(span))
	if err != nil {
		return nil, err
	}
	var late []time.Duration
	distinct := map[string]bool{}
	for _, ev := range finished {
		late, distinct[ev.By+ev.Due.String()] = append(late, ev.Outcome.StartedAt.Sub(ev.Due)), true
	}
	if len(distinct) != want {
		return nil, fmt.Errorf("%d runs succeeded for %d of %d pairs of a worker and a due time", len(late), len(distinct), want)
	}
	slices.Sort(late)
	return []float64{bare.quantile(0.99), milliseconds(late[want/2]), milliseconds(late[want-1])}, nil
}
