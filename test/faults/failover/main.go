// Command failover measures how much the death of a broker or a scheduler delays
// runs. Real belfry processes run 100 due times per second on a real Kafka with three
// brokers and Kafka's default timeouts. Each broker in turn is killed, frozen,
// cut off or restarted. Immediately before each fault, the same load is
// measured without one. With -baseline, another binary is measured in alternating
// rounds. The report shows every round, and the median.
//
// Lateness is the time from a run's planned start to the start of its command,
// according to the ledger. test/sim/check finds runs that were lost or
// doubled. A plain client writes to the same Kafka, to show how much of a delay
// is Kafka's.
//
// The exit code is 1 if a promise was broken, and 3 if there were too few runs
// for a result. Late runs do not count as an error. At the end and after an
// interruption, all started processes are stopped.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// options are the settings of the command line.
type options struct {
	versions, kinds []string
	rounds, brokers int
	rate            int
	calm, away      time.Duration
	scheduler       []string
	baseline        string
	json, short     bool
	keep            bool
}

func main() {
	o, err := parse(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "failover:", err)
		os.Exit(1)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	verdict, err := bench(ctx, o)
	stop()
	os.Exit(testbed.ExitCode("failover", verdict, err))
}

func parse(args []string) (options, error) {
	var o options
	f := flag.NewFlagSet("failover", flag.ContinueOnError)
	versions := f.String("kafka", kafkatest.Latest+","+kafkatest.ZooKeeper, "versions of Kafka, one after the other")
	kinds := f.String("faults", strings.Join(kindNames(), ","), "faults, one after the other")
	f.IntVar(&o.rounds, "rounds", 5, "how often each broker is struck in each way")
	f.IntVar(&o.brokers, "brokers", 3, "how many of the brokers are struck, from the leader of the beats on")
	f.IntVar(&o.rate, "rate", 100, "jobs due each second, beside the others")
	f.DurationVar(&o.calm, "calm", 30*time.Second, "how long the load is measured without a fault before each")
	f.DurationVar(&o.away, "away", 30*time.Second, "how long a broker is gone, frozen or cut off")
	scheduler := f.String("scheduler", "", "more arguments for schedulers, such as \"--lead 20s\"")
	f.StringVar(&o.baseline, "baseline", "", "another belfry `binary` to measure in alternating rounds")
	output := f.String("o", "text", "text or json, to standard output")
	f.BoolVar(&o.short, "short", false, "one broker of the latest Kafka killed once at 50 jobs a second, in some two minutes")
	f.BoolVar(&o.keep, "keep", false, "keep logs, journals and data also if nothing was broken")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	o.versions, o.kinds = strings.Split(*versions, ","), strings.Split(*kinds, ",")
	o.scheduler, o.json = strings.Fields(*scheduler), *output == "json"
	if o.short {
		o.versions, o.kinds, o.rounds, o.brokers = []string{kafkatest.Latest}, []string{"kill"}, 1, 1
		o.rate = min(o.rate, 50)
		o.calm, o.away = 10*time.Second, 15*time.Second
	}
	for _, k := range o.kinds {
		if !slices.Contains(kindNames(), k) {
			return o, fmt.Errorf("unknown fault %q: there are %s", k, strings.Join(kindNames(), ", "))
		}
	}
	if *output != "text" && *output != "json" {
		return o, fmt.Errorf("unknown output %q: there are text and json", *output)
	}
	if o.rounds < 1 || o.brokers < 1 || o.brokers > brokers || o.rate < 1 {
		return o, fmt.Errorf("-rounds and -rate must be at least 1, -brokers 1 to %d", brokers)
	}
	if _, err := os.Stat(o.baseline); o.baseline != "" && err != nil {
		return o, fmt.Errorf("-baseline: %w", err)
	}
	return o, nil
}

// bench runs all faults on all versions of Kafka and writes the report. After
// an error, the report contains the results so far.
func bench(ctx context.Context, o options) (check.Verdict, error) {
	r := newReport(o)
	var err error
	for _, version := range o.versions {
		if err = benchOn(ctx, o, version, r); err != nil {
			break
		}
	}
	if len(r.Strikes) == 0 {
		return check.Invalid, err
	}
	return r.verdict(), errors.Join(err, r.write(os.Stdout, o.json))
}
