// Command bench measures the belfry binary of this tree against the goals in
// docs/internals/benchmarks.md. With -baseline it measures another binary in alternating
// rounds of the same run. It prints every round and the median, and only judges
// the median. A missed goal is not an error, because a busy machine can cause it.
//
// Parts that need a real Kafka start three brokers unless BELFRY_BROKERS names some.
// test/faults/failover measures faults.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// bench is one run of the benchmark.
type bench struct {
	parts               []part
	rounds, jobs, burst int
	workers, pending    int
	short               bool
	idleFor             time.Duration
	edges               []int
	// runs, past and pasts are for the parts on reads: the sizes, the only kind of past, and where to keep them.
	runs        []int
	past, pasts string
	// manyJobs is the only size of many-jobs, or 0.
	manyJobs int
	// midnight names the only bursts to measure, such as "calls-1,commands-3".
	midnight string
	// current and baseline are the paths of the binaries. baseline may be empty.
	current, baseline string
	// dir is a temporary folder for everything that the run writes.
	dir   string
	kafka cluster
	out   io.Writer
}

// part is one measurement.
type part struct {
	name, what string
	measure    func(*bench, context.Context) error
}

func parts() []part {
	return []part{
		{"up", "first output of `belfry up` in an empty folder", (*bench).firstOutput},
		{"instant-100", "100 commands due at the same instant of each second, in `belfry up`", instant(100)},
		{"instant-100-telemetry", "the same with a line of output each: current has --log-output and --traces, baseline is the same binary without", (*bench).telemetry},
		{"instant-1000", "1,000 commands due at the same instant of each second, in `belfry up`", instant(1000)},
		{"calls", "100 HTTP calls due at the same instant of each second, in `belfry up`", (*bench).calls},
		{"messages", "100 Kafka messages due at the same instant of each second, in `belfry up`", (*bench).messages},
		{"messages-kafka", "the same on Kafka, with one scheduler and one worker", (*bench).messagesOnKafka},
		{"hanging-calls", "memory of a worker with 1,000 HTTP calls that get no answer", (*bench).hangingCalls},
		{"needs", "from the end of a run to the start of the one that needs it, in `belfry up`", (*bench).needsInUp},
		{"needs-kafka", "the same on Kafka, with one scheduler and one worker", (*bench).needsOnKafka},
		{"lock", "from the end of a run that holds a lock to the start of the next, in `belfry up`", (*bench).lockInUp},
		{"lock-kafka", "the same on Kafka, with one scheduler and one worker", (*bench).lockOnKafka},
		{"each", "start of a job with each on -workers workers of a `belfry up`", (*bench).eachInUp},
		{"each-kafka", "the same on Kafka, with one scheduler", (*bench).eachOnKafka},
		{"idle", "an idle worker of a `belfry up`, with its keeper", (*bench).idleInUp},
		{"idle-kafka", "the same on Kafka", (*bench).idleOnKafka},
		{"idle-up", "`belfry up` with one job that is due after -idle, and a requested run", (*bench).idleUp},
		{"idle-requests", "requests of an idle scheduler, worker and server, on Kafka", (*bench).idleRequests},
		{"minutely", "what `belfry up` writes to disk for each run of a job that is due every minute", (*bench).minutely},
		{"shards", "eight pairs of jobs with needs, due each second, on Kafka with eight shards and with one", (*bench).shardCost},
		{"timers", "sets, firings and lateness of the timers of one job, in `belfry up`", (*bench).timersInUp},
		{"timers-kafka", "the same on Kafka, with one scheduler and one worker", (*bench).timersOnKafka},
		{"timers-api", "sets and reads of single timers by the API, and a requeue of thousands, in `belfry up`", (*bench).timersByAPI},
		{"timers-pending", "take-over of a shard with -pending timers, on Kafka", (*bench).pendingTimers},
		{"bulk", "pausing, resuming and running 300 of 5,000 jobs, in `belfry up`", (*bench).bulk},
		{"one-change", "creating, changing, reading, pausing and deleting one of 50,000 jobs by the API, in `belfry up`", (*bench).oneChange},
		{"many-jobs", "applying and reading 5,000, 50,000 and 500,000 HTTP jobs, in `belfry up`", (*bench).manyJobsInUp},
		{"many-jobs-kafka", "the same on Kafka, with one scheduler, worker and server", (*bench).manyJobsOnKafka},
		{"requeues", "a requeue of 250 timers of a plain job, of one with each and of one with needs, in `belfry up`", (*bench).requeues},
		{"reads", "every command, route and page that reads, after a busy day and a quiet month, in `belfry up`", (*bench).readsInUp},
		{"reads-kafka", "the same on Kafka, with one scheduler, worker and server", (*bench).readsOnKafka},
		{"hooks", "100 deliveries of 1 MB to a webhook at once, in `belfry up`", (*bench).hooks},
		{"connections", "open connections of a scheduler and of each of two workers, on Kafka", (*bench).connections},
		{"quota", "first run of a scheduler and two workers on brokers that accept four connections a second", (*bench).quota},
		{"cost", "what a run adds to the topics of `belfry up`", (*bench).cost},
		{"startup", "a scheduler that starts with -jobs jobs, on Kafka", (*bench).startup},
		{"burst", "-burst jobs due in the same second, enqueued by one scheduler, on Kafka", (*bench).bursts},
		{"midnight", "5,000 and 50,000 calls, messages and commands that are due at once, beside an unrelated job, in `belfry up`", (*bench).midnightInUp},
		{"midnight-kafka", "the same on Kafka, with one scheduler", (*bench).midnightOnKafka},
	}
}

func main() {
	b, err := parse(os.Args[1:])
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		err = b.run(ctx)
		stop()
	}
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func parse(args []string) (*bench, error) {
	b := &bench{out: os.Stdout}
	var names []string
	for _, p := range parts() {
		names = append(names, p.name)
	}
	f := flag.NewFlagSet("bench", flag.ContinueOnError)
	only := f.String("only", strings.Join(names, ","), "the parts to measure")
	f.StringVar(&b.baseline, "baseline", "", "another belfry `binary` to measure in alternating rounds")
	f.IntVar(&b.rounds, "rounds", 3, "rounds for each binary")
	f.IntVar(&b.jobs, "jobs", goalJobs, "jobs of startup")
	f.IntVar(&b.burst, "burst", goalBurst, "jobs of burst")
	f.StringVar(&b.midnight, "midnight", "", "only these actions and numbers of workers of midnight, such as `calls-1,commands-3`")
	f.IntVar(&b.manyJobs, "many-jobs", 0, "only this `number` of jobs in many-jobs and many-jobs-kafka")
	f.IntVar(&b.workers, "workers", goalWorkers, "workers of each and each-kafka")
	f.IntVar(&b.pending, "pending", goalTimers, "timers of timers-pending")
	f.Func("edges", "a `number` of edges a second for the parts on needs, instead of those with goals; may be repeated", func(text string) error {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return errors.New("it must be a number of at least 1")
		}
		b.edges = append(b.edges, n)
		return nil
	})
	runs := f.Int("runs", 0, "runs of reads and reads-kafka, instead of 100,000 and then a million")
	f.StringVar(&b.past, "past", "", "only the `day` or the month of reads and reads-kafka")
	f.StringVar(&b.pasts, "pasts", "", "a `folder` in which reads keeps its installations for the next time")
	f.DurationVar(&b.idleFor, "idle", 3*time.Minute, "how long idle-up and minutely measure")
	f.BoolVar(&b.short, "short", false, "a tenth of the jobs and workers, a third of the times and one round, to see that it works")
	f.StringVar(&b.kafka.version, "kafka", kafkatest.Latest, "version of the Kafka that is started")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	for name := range strings.SplitSeq(*only, ",") {
		i := slices.Index(names, name)
		if i < 0 {
			return nil, fmt.Errorf("-only: unknown part %q: there are %s", name, strings.Join(names, ", "))
		}
		b.parts = append(b.parts, parts()[i])
	}
	switch {
	case *runs < 0 || !slices.Contains([]string{"", "day", "month"}, b.past):
		return nil, errors.New("-runs must be at least 1, and -past day or month")
	case *runs > 0:
		b.runs = []int{*runs}
	case b.short:
		b.runs = []int{10_000}
	default:
		b.runs = []int{100_000, 1_000_000}
	}
	if b.short {
		b.rounds, b.jobs, b.burst, b.workers, b.pending = 1, b.jobs/10, b.burst/10, (b.workers+9)/10, b.pending/10
	}
	if min(b.rounds, b.jobs, b.burst, b.workers, b.pending) < 1 {
		return nil, errors.New("-rounds, -jobs, -burst, -workers and -pending must be at least 1")
	}
	if b.span(b.idleFor) < time.Minute {
		return nil, errors.New("-idle must be at least 1m, or 3m with -short")
	}
	if b.baseline == "" {
		return b, nil
	}
	if _, err := os.Stat(b.baseline); err != nil {
		return nil, fmt.Errorf("-baseline: %w", err)
	}
	var err error
	b.baseline, err = filepath.Abs(b.baseline)
	return b, err
}

func (b *bench) run(ctx context.Context) (err error) {
	if b.dir, err = os.MkdirTemp("", "belfry-bench-"); err != nil {
		return err
	}
	defer func() {
		b.kafka.stop()
		if err != nil && ctx.Err() == nil {
			fmt.Fprintln(os.Stderr, "bench: logs and data are kept in", b.dir)
			return
		}
		err = errors.Join(err, os.RemoveAll(b.dir))
	}()
	b.kafka.dir = filepath.Join(b.dir, "kafka")
	if b.current, err = site.Binary(ctx, b.dir); err != nil {
		return err
	}
	if err := b.buildStamp(ctx); err != nil {
		return err
	}
	b.printf("%s\n", machine())
	for _, p := range b.parts {
		b.printf("\n%s: %s\n", p.name, p.what)
		if err := p.measure(b, ctx); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return nil
}

func (b *bench) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(b.out, format, args...) // there is nowhere else to report to
}

// span returns how long to measure.
func (b *bench) span(long time.Duration) time.Duration {
	if b.short {
		return (long / 3).Truncate(time.Second)
	}
	return long
}
