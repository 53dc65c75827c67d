// Command river measures the scheduled jobs of river on a temporary PostgreSQL, for comparison with
// Belfry's timers. Both keep their default settings, and the worker does nothing. It is a module of
// its own, so that Belfry does not depend on river.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

const (
	batch = 1000
	// lead is how far ahead jobs are scheduled. It is longer than the interval of river's scheduler, 5 s.
	lead = 10 * time.Second
	// patience is the longest wait for the next job.
	patience = time.Minute
)

type expire struct {
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

// Kind names the job for river.
func (expire) Kind() string { return "expire" }

type bench struct {
	pending, due, rate, seconds, workers int

	pool     *pgxpool.Pool
	client   *river.Client[pgx.Tx]
	inserted int
	// late gets the lateness of each job that is worked.
	late chan time.Duration
}

func main() {
	var b bench
	flag.IntVar(&b.pending, "pending", 100_000, "jobs that are inserted for tomorrow")
	flag.IntVar(&b.due, "due", 20_000, "jobs that are due at once")
	flag.IntVar(&b.rate, "rate", 100, "jobs that are due each second while lateness is measured")
	flag.IntVar(&b.seconds, "seconds", 20, "how long lateness is measured")
	flag.IntVar(&b.workers, "workers", 2000, "MaxWorkers, which has no default; river fetches at most ten times as many jobs a second")
	flag.Parse()
	if min(b.pending, b.due, b.rate, b.seconds, b.workers) < 1 {
		fmt.Fprintln(os.Stderr, "bench-river: each number must be at least 1")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := withPostgres(func(url string) error { return b.run(ctx, url) })
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench-river:", err)
		os.Exit(1)
	}
}

func (b *bench) run(ctx context.Context, url string) (err error) {
	if b.pool, err = pgxpool.New(ctx, url); err != nil {
		return err
	}
	defer b.pool.Close()
	driver := riverpgxv5.New(b.pool)
	migrator, err := rivermigrate.New(driver, nil)
	if err != nil {
		return err
	}
	if _, err := migrator.Migrate(ctx, rivermigrate.DirectionUp, nil); err != nil {
		return err
	}
	b.late = make(chan time.Duration, b.due+b.rate*b.seconds)
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(_ context.Context, job *river.Job[expire]) error {
		b.late <- time.Since(job.ScheduledAt)
		return nil
	}))
	queues := map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: b.workers}}
	if b.client, err = river.NewClient(driver, &river.Config{Workers: workers, Queues: queues}); err != nil {
		return err
	}
	if err := b.client.Start(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.client.Stop(context.WithoutCancel(ctx))) }()
	for _, measure := range []func(context.Context) error{b.inserts, b.burst, b.lateness} {
		if err := measure(ctx); err != nil {
			return err
		}
	}
	return nil
}

// inserts leaves its jobs pending during the other measurements.
func (b *bench) inserts(ctx context.Context) error {
	began := time.Now()
	if err := b.insert(ctx, b.pending, began.Add(24*time.Hour), time.Millisecond); err != nil {
		return err
	}
	fmt.Printf("inserts:  %.0f a second (%d jobs in batches of %d)\n", float64(b.pending)/time.Since(began).Seconds(), b.pending, batch)
	var size int
	var version string
	if err := b.pool.QueryRow(ctx, "SELECT pg_total_relation_size('river_job'), current_setting('server_version')").Scan(&size, &version); err != nil {
		return err
	}
	fmt.Printf("size:     %d bytes per pending job, with indexes, on PostgreSQL %s\n", size/b.pending, version)
	_, err := b.pool.Exec(ctx, "ANALYZE river_job") // as autovacuum would within a minute
	return err
}

func (b *bench) burst(ctx context.Context) error {
	late, err := b.work(ctx, b.due, 0)
	if err != nil {
		return err
	}
	first, last := late[0], late[len(late)-1]
	fmt.Printf("worked:   %.0f a second (%d due at once, %d workers; the first after %d ms, the last after %d ms)\n",
		float64(b.due)/last.Seconds(), b.due, b.workers, first.Milliseconds(), last.Milliseconds())
	return nil
}

func (b *bench) lateness(ctx context.Context) error {
	late, err := b.work(ctx, b.rate*b.seconds, time.Second/time.Duration(b.rate))
	if err != nil {
		return err
	}
	fmt.Printf("lateness: median %d ms, p99 %d ms (%d a second for %d s)\n",
		late[len(late)/2].Milliseconds(), late[len(late)*99/100].Milliseconds(), b.rate, b.seconds)
	return nil
}

// work schedules n jobs, and returns how late they started, in ascending order.
func (b *bench) work(ctx context.Context, n int, apart time.Duration) (late []time.Duration, err error) {
	first := time.Now().Add(lead)
	if err := b.insert(ctx, n, first, apart); err != nil {
		return nil, err
	}
	if time.Now().After(first) {
		return nil, fmt.Errorf("inserting %d jobs took more than %s, so they were late from the start: use fewer", n, lead)
	}
	for len(late) < n {
		select {
		case d := <-b.late:
			late = append(late, d)
		case <-time.After(patience):
			return nil, fmt.Errorf("only %d of %d jobs were worked", len(late), n)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	slices.Sort(late)
	return late, nil
}

// insert uses river's fastest way, COPY, for one batch at a time.
func (b *bench) insert(ctx context.Context, n int, at time.Time, apart time.Duration) error {
	for ; n > 0; n -= batch {
		jobs := make([]river.InsertManyParams, min(n, batch))
		for i := range jobs {
			jobs[i].Args = expire{Key: fmt.Sprintf("order-%07d", b.inserted), Reason: "unpaid"}
			jobs[i].InsertOpts = &river.InsertOpts{ScheduledAt: at}
			b.inserted, at = b.inserted+1, at.Add(apart)
		}
		if _, err := b.client.InsertManyFast(ctx, jobs); err != nil {
			return err
		}
	}
	return nil
}
