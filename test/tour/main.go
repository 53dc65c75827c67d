// Command tour shows with real processes what makes Belfry a distributed cron. It prints each
// command with its output, and fails if a due time was lost or doubled. `make tour` runs it.
//
// The steps wait for events and judge no durations, so a busy machine only makes the tour longer.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	realKafka := flag.Bool("kafka", false, "use three real brokers, and kill one (needs Java and Maven)")
	pause := flag.Duration("pause", 8*time.Second, "time to read each step")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	err := run(ctx, *realKafka, *pause)
	interrupted := ctx.Err() != nil
	stop()
	switch {
	case interrupted:
		fmt.Fprintln(os.Stderr, "\nThe tour was interrupted. Its processes and files are gone.")
		os.Exit(130)
	case err != nil:
		fmt.Fprintln(os.Stderr, "tour:", err)
		os.Exit(1)
	}
}

// run gives the tour in a temporary folder, which stays only after a failure.
func run(ctx context.Context, realKafka bool, pause time.Duration) error {
	dir, err := os.MkdirTemp("", "belfry-tour-")
	if err != nil {
		return err
	}
	t := newTour(dir)
	err = t.prepare(ctx, realKafka)
	if err == nil {
		err = t.walk(ctx, pause)
	}
	t.stop()
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w\nThe logs and the journal are in %s", err, dir)
	}
	return os.RemoveAll(dir)
}
