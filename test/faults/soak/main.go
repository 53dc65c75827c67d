// Command soak tests Belfry on a real Kafka under load and with faults. Three
// brokers, two schedulers and three workers run hundreds of jobs per second.
// Schedulers, workers and brokers are killed with SIGKILL or frozen with
// SIGSTOP in turn. At the same time, jobs are edited, paused, deleted and
// cancelled, and queues get more partitions.
//
// In the end, test/sim/check compares the lines that the commands wrote
// with the records in the topics. The exit code is 0 if the test passed, 1 if
// it failed, and 3 if the result is invalid. Soak writes a report with the
// lateness and the faults as an HTML file, as JSON and to standard output.
//
// It always stops all processes that it started. After a failure, it keeps the
// folder with their logs and prints its name.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// options are the settings of the command line.
type options struct {
	span, every time.Duration
	rate        int
	seed        uint64
	version     string
	out         string
	late        time.Duration
	older       string
	keep        bool
}

func main() {
	o := options{}
	flag.DurationVar(&o.span, "for", 10*time.Minute, "how long load and faults last")
	flag.DurationVar(&o.every, "every", 30*time.Second, "time from one fault to the next")
	flag.IntVar(&o.rate, "rate", 200, "jobs due each second, beside slow, failing and long ones")
	flag.Uint64Var(&o.seed, "seed", uint64(time.Now().UnixNano()), "what faults and changes follow from")
	flag.StringVar(&o.version, "kafka", kafkatest.Latest, "version of Kafka: "+kafkatest.Latest+" or "+kafkatest.ZooKeeper)
	flag.StringVar(&o.out, "out", "bin/soak", "folder for report.html and figures.json")
	flag.DurationVar(&o.late, "late", 0, "fail if a run starts that late with no fault to explain it; 0 only shows how late they were")
	flag.StringVar(&o.older, "older", "", "an earlier release of belfry: it makes the topics, and scheduler-2 and worker-2 are of it")
	flag.BoolVar(&o.keep, "keep", false, "keep the folder with logs and data also if it passes")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	verdict, err := soak(ctx, o)
	stop()
	os.Exit(testbed.ExitCode("soak", verdict, err))
}

// soak runs the whole test.
func soak(ctx context.Context, o options) (verdict check.Verdict, err error) {
	dir, err := os.MkdirTemp("", "belfry-soak-")
	if err != nil {
		return "", err
	}
	defer func() {
		if err == nil && verdict == check.Pass && !o.keep {
			err = os.RemoveAll(dir)
			return
		}
		fmt.Fprintln(os.Stderr, "soak: logs, journal and data are kept in", dir)
	}()
	site.Logf("seed %d; Kafka %s; %d jobs/s for %s, a fault every %s; %s/%s, %d CPUs",
		o.seed, o.version, o.rate, o.span, o.every, runtime.GOOS, runtime.GOARCH, runtime.NumCPU())
	w, err := newWorld(ctx, dir, o)
	if err != nil {
		return "", err
	}
	defer w.stop()
	e, err := w.live(ctx)
	if err != nil {
		return "", err
	}
	r, err := check.Judge(e)
	if err != nil {
		return "", err
	}
	return r.Verdict, report(o, w, e, r)
}
