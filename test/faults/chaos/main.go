package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// folder holds the experiments.
const folder = "test/faults/chaos/experiments"

// usualPairs is how many pairs an experiment has that asks for no other number.
const usualPairs = 2

// options are the settings of the command line.
type options struct {
	pairs, rate, shards int
	overloadFrom        int // the rate of experiments that exceed the machine's capacity
	alone               bool
	short, busy         bool
	version, out        string

	// The lengths of an arm's parts. No pause of a file is longer than pause. After the repair, an
	// attacked arm goes on for after, and up to mend while it is not steady.
	calm, pause, after, mend time.Duration
}

// errBroken and errInvalid say that an experiment did not go as expected, and that one
// proves nothing.
var (
	errBroken  = errors.New("not all went as expected")
	errInvalid = errors.New("some pairs prove nothing")
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := command(ctx, os.Args[1:])
	stop()
	switch {
	case err == nil || errors.Is(err, flag.ErrHelp):
		return
	case errors.Is(err, errInvalid):
		fmt.Fprintln(os.Stderr, "chaos:", err)
		os.Exit(3) // a panic gives 2
	default:
		fmt.Fprintln(os.Stderr, "chaos:", err)
		os.Exit(1)
	}
}

func command(ctx context.Context, args []string) error {
	if len(args) > 0 {
		switch args[0] {
		case "heal":
			return healAll(os.TempDir())
		case "judge":
			return judgeOutside(ctx, args[1:])
		case "do":
			return doOutside(ctx, args[1:])
		}
	}
	var o options
	f := flag.NewFlagSet("chaos", flag.ContinueOnError)
	f.IntVar(&o.pairs, "pairs", 0, "how many pairs of arms (default: what each experiment asks for)")
	f.IntVar(&o.rate, "rate", 40, "jobs due each second, beside some others")
	f.IntVar(&o.shards, "shards", 8, "number of shards")
	f.BoolVar(&o.alone, "alone", false, "no control arms: compare with the seconds before the attack, in half the time")
	f.BoolVar(&o.short, "short", false, "arms of at most 25 s")
	f.BoolVar(&o.busy, "busy", false, "the machine may be too busy: judge everything except times and the steady state")
	f.StringVar(&o.version, "kafka", kafkatest.Latest, "version of Kafka")
	f.StringVar(&o.out, "out", "bin/chaos", "folder for figures and timelines")
	record := f.Bool("record", false, "run nothing, and print all figures so far as Markdown")
	random := f.Duration("random", 0, "instead of the experiments, attack at random for so long, without a control arm")
	seed := f.Uint64("seed", 1, "what the random attacks follow from")
	if err := f.Parse(args); err != nil {
		return err
	}
	o.calm, o.pause, o.after, o.mend = 7*time.Second, 2*time.Minute, 10*time.Second, time.Minute
	if o.short {
		o.calm, o.pause, o.after, o.mend = 4*time.Second, 8*time.Second, 6*time.Second, 13*time.Second
	}
	experiments, err := read(f.Args())
	if err != nil {
		return err
	}
	if *random > 0 {
		experiments, o.alone = []*experiment{randomExperiment(experiments[0], *random, *seed)}, true
	}
	if *record {
		return o.record(os.Stdout, experiments)
	}
	if slices.ContainsFunc(experiments, func(e *experiment) bool { return e.uses("exceed") }) {
		o.overloadFrom, err = rateForMachine(ctx, o.rate) // before the lab takes its part of the machine
		if err != nil {
			return err
		}
	}
	return o.runAll(ctx, experiments)
}

// read reads experiments by name; all if there are no names.
func read(names []string) ([]*experiment, error) {
	files, err := filepath.Glob(filepath.Join(folder, "*.yaml"))
	if err != nil {
		return nil, err
	}
	if len(names) > 0 {
		known := files
		files = nil
		for _, name := range names {
			path := filepath.Join(folder, name+".yaml")
			if _, err := os.Stat(path); err != nil {
				return nil, fmt.Errorf("no experiment is called %s; there are:\n%s", name, strings.Join(known, "\n"))
			}
			files = append(files, path)
		}
	}
	var all []*experiment
	var problems []error
	for _, path := range files {
		e, err := readExperiment(path)
		problems = append(problems, err)
		all = append(all, e)
	}
	return all, errors.Join(problems...)
}

// runAll runs the arms that have no figures yet, and shows all pairs.
func (o *options) runAll(ctx context.Context, experiments []*experiment) error {
	l := &lab{}
	pairs, err := o.runPairs(ctx, l, experiments)
	err = errors.Join(err, l.stop())
	worst := check.Pass
	for _, e := range experiments {
		if len(pairs[e.name]) == 0 {
			continue
		}
		err = errors.Join(err, printTable(os.Stdout, e, pairs[e.name]), o.draw(e, pairs[e.name]))
		for _, p := range pairs[e.name] {
			v := p.judge(e).Verdict
			if o.busy {
				v = p.judgeUntimed()
			}
			if v == check.Fail || worst == check.Pass {
				worst = v
			}
		}
	}
	switch {
	case err != nil:
		return err
	case worst == check.Pass:
		return nil
	case worst == check.Fail:
		return errBroken
	default:
		return errInvalid
	}
}

// runPairs returns the pairs by experiment. If an arm cannot be run, the others go on
// in another lab.
func (o *options) runPairs(ctx context.Context, l *lab, experiments []*experiment) (map[string][]pair, error) {
	pairs := map[string][]pair{}
	var errs []error
	for _, t := range o.plan(experiments) {
		p, err := o.runSteadyPair(ctx, l, t.e, t.n)
		if err == nil {
			seen := p.judge(t.e)
			site.Logf("%s, pair %d: %s %s", t.e.name, t.n, seen.Verdict, strings.Join(seen.Why, "; "))
			l.keep = l.keep || seen.Verdict == check.Fail
			pairs[t.e.name] = append(pairs[t.e.name], p)
			continue
		}
		err = fmt.Errorf("%s, pair %d: %w", t.e.name, t.n, err)
		site.Logf("%v", err)
		l.keep = true
		errs = append(errs, err, l.stop())
		if ctx.Err() != nil {
			break
		}
	}
	return pairs, errors.Join(errs...)
}

// turn is the nth pair of an experiment.
type turn struct {
	e *experiment
	n int
}

// plan orders the pairs. Experiments with the same tags follow each other, because they share a lab.
// Among them, each has its first pair before one has its second.
func (o *options) plan(experiments []*experiment) (all []turn) {
	for _, e := range experiments {
		for n := range cmp.Or(o.pairs, e.Configuration.Pairs, usualPairs) {
			all = append(all, turn{e, n + 1})
		}
	}
	slices.SortStableFunc(all, func(a, b turn) int { return cmp.Or(slices.Compare(a.e.Tags, b.e.Tags), a.n-b.n) })
	return all
}

// runPair runs the arms of a pair that were not run before, and both again if they
// proved nothing. Odd pairs begin with the control arm.
func (o options) runPair(ctx context.Context, l *lab, e *experiment, n int) (pair, error) {
	if e.tagged(keeper) {
		o.version = kafkatest.ZooKeeper
	}
	if e.tagged(up) {
		o.version = embedded
	}
	if e.tagged(defaults) {
		o.rate = 1
	}
	if e.tagged(overload) {
		o.rate, o.mend = overloadRate, 2*o.pause+o.mend
	}
	if e.uses("exceed") {
		o.rate = o.overloadFrom
	}
	if e.uses("messages") {
		o.rate, o.shards = min(o.rate, messagesRate), 1
	}
	p, err := o.load(e, n)
	if err != nil {
		return p, err
	}
	for _, attacked := range []bool{n%2 == 0, n%2 != 0} {
		arm := p.arm(attacked)
		if *arm != nil || o.alone && !attacked {
			continue
		}
		site.Logf("%s, pair %d, %s arm", e.name, n, group(attacked))
		if *arm, err = l.live(ctx, e, o, n, attacked); err != nil {
			return p, err
		}
		if err := o.save(e, *arm); err != nil {
			return p, err
		}
	}
	return p.orAlone(), nil
}
