// Command live measures live pages on a Kafka with three brokers: the time
// until a browser shows a line that a command has written, and the memory that
// a server needs for many listeners.
//
// It starts its own Kafka unless BELFRY_BROKERS names one. It needs Chromium.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/ports"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func main() {
	listeners := flag.Int("listeners", 1000, "streams that are open at a time")
	length := flag.Duration("length", 30*time.Second, "how long the command writes")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := bench(ctx, *listeners, *length)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench-live:", err)
		os.Exit(1)
	}
}

// belfry consists of a scheduler, a worker and a server, each in its own
// process.
type belfry struct {
	*site.Site
	url, token string
	kafka      kafka.Options
	names      topic.Names
}

func bench(ctx context.Context, listeners int, length time.Duration) error {
	brokers := os.Getenv("BELFRY_BROKERS")
	if brokers == "" {
		started, err := kafkatest.Start(ctx, kafkatest.Options{Version: kafkatest.Latest, Hot: true})
		if err != nil {
			return err
		}
		defer func() {
			started.Stop()
			_ = os.RemoveAll(started.Dir()) // a temporary folder
		}()
		brokers = strings.Join(started.Brokers(), ",")
	}
	dir, err := os.MkdirTemp("", "belfry-live-")
	if err != nil {
		return fmt.Errorf("making a folder: %w", err)
	}
	b, err := start(ctx, dir, brokers, length)
	if err == nil {
		err = errors.Join(measureLines(ctx, b), measureListeners(ctx, b, listeners))
	}
	if b != nil {
		b.Stop()
	}
	if err != nil {
		return fmt.Errorf("%w; logs are in %s", err, dir)
	}
	return os.RemoveAll(dir)
}

// start starts Belfry with two jobs. When requested, talk writes about 50 lines
// per second, each with the time in milliseconds. tick runs every second and
// causes changes for the listeners.
func start(ctx context.Context, dir, brokers string, length time.Duration) (*belfry, error) {
	bin, err := site.Binary(ctx, dir)
	if err != nil {
		return nil, err
	}
	jobs := filepath.Join(dir, "jobs.yaml")
	text := fmt.Sprintf(`
clusters: [cluster-a]
jobs:
  - name: talk
    command: [bash, -c, 'exec 9<> <(:); while [ $SECONDS -lt %d ]; do t=${EPOCHREALTIME/[.,]/}; echo ${t:0:13}; read -rt 0.02 -u 9; done; true']
  - name: tick
    schedule: "* * * * * *"
    seconds: true
    command: ["true"]
`, int(length.Seconds()))
	if err := os.WriteFile(jobs, []byte(text), 0o600); err != nil {
		return nil, fmt.Errorf("writing the jobs: %w", err)
	}
	address, err := ports.Address()
	if err != nil {
		return nil, fmt.Errorf("looking for a free port: %w", err)
	}
	prefix := fmt.Sprintf("live%d.", time.Now().Unix())
	b := &belfry{url: "http://" + address, kafka: kafka.Options{Brokers: strings.Split(brokers, ",")}, names: topic.Names{Prefix: prefix}, Site: &site.Site{
		Bin: bin, Dir: dir, Env: append(os.Environ(), "BELFRY_BROKERS="+brokers, "BELFRY_PREFIX="+prefix),
	}}
	if _, err := b.Run(ctx, "topics", "create", "--clusters", "cluster-a"); err != nil {
		return b, err
	}
	if _, err := b.Start("scheduler", "scheduler", "--jobs", jobs); err != nil {
		return b, err
	}
	if _, err := b.Start("worker", "worker", "--cluster", "cluster-a"); err != nil {
		return b, err
	}
	if _, err := b.Start("server", "server", "--http", address, "--data", filepath.Join(dir, "server")); err != nil {
		return b, err
	}
	if err := b.logIn(ctx, "bench"); err != nil {
		return b, err
	}
	return b, b.ready(ctx)
}
