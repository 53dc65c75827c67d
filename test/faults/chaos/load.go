package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// always has every due time run, whatever happens to schedulers and workers.
const always = ", on_lost: retry, catch_up: {policy: all, window: 1h}"

// tick begins the names of the jobs whose lateness is measured.
const tick = "tick-"

// jobs are due each second, spread over it by jitter, but for some that fail once and
// some that must not overlap.
func jobs(rate int, journal string, withDiamonds bool) string {
	f := site.NewJobFile(journal)
	if withDiamonds {
		addDiamonds(f)
	}
	addTicks(f, tick, rate)
	for i := range 4 {
		f.Add(fmt.Sprintf("flaky-%d", i), fmt.Sprintf("%d-59/4 * * * * *", i), "[ $BELFRY_ATTEMPT -gt 1 ] || { note end 1; exit 1; }", 0,
			"retries: 3, retry_backoff: {initial: 1s, factor: 1, jitter: 0}"+always)
		f.Add(fmt.Sprintf("long-%d", i), fmt.Sprintf("%d-59/4 * * * * *", i), "sleep 2", 0, "overlap: skip"+always)
	}
	return f.String()
}

// diamond is the tag of experiments whose load also has jobs that need each other.
const diamond = "diamond"

// diamonds is how many there are. Each has four needs, and is due every other second.
const diamonds = 3

// addDiamonds adds jobs of which two need the first, and the last needs both. They hand their due
// time on as an output, and one side only succeeds at its second attempt.
func addDiamonds(f *site.JobFile) {
	const (
		write  = `echo "due=$BELFRY_DUE" >>"$BELFRY_OUTPUT"`
		fields = "outputs: [due], overlap: allow, retries: 3, retry_backoff: {initial: 1s, factor: 1, jitter: 0}" + always
	)
	for i := range diamonds {
		name := func(corner string) string { return fmt.Sprintf("diamond-%d-%s", i, corner) }
		f.Add(name("top"), "*/2 * * * * *", write, 0, fields)
		f.Add(name("left"), "", write, 0, fmt.Sprintf("needs: [%s], %s", name("top"), fields))
		f.Add(name("right"), "", "[ $BELFRY_ATTEMPT -gt 1 ] || { note end 1; exit 1; }; "+write, 0, fmt.Sprintf("needs: [%s], %s", name("top"), fields))
		f.Add(name("bottom"), "", write, 0, fmt.Sprintf("needs: [%s, %s], %s", name("left"), name("right"), fields))
	}
}

func addTicks(f *site.JobFile, name string, n int) {
	for i := range n {
		f.Add(name+strconv.Itoa(i), "* * * * * *", "", 0, "overlap: allow, jitter: 1s"+always)
	}
}

// surge has so many times as many jobs due each second.
func surge(v *victim, settings []string) action { return surgeBy(v, number(settings[0])) }

func surgeBy(v *victim, factor float64) action {
	const name = tick + "more-"
	return burden(v, name, func(f *site.JobFile, rate int, factor float64) { addTicks(f, name, int(float64(rate)*(factor-1))) }, factor)
}

// fail adds jobs that always fail, until they are so many percent of all runs.
func fail(v *victim, settings []string) action {
	const name = "failing-"
	return burden(v, name, func(f *site.JobFile, rate int, percent float64) {
		for i := range int(float64(rate) * percent / (100 - percent)) {
			f.Add(name+strconv.Itoa(i), "* * * * * *", "", 1, "overlap: allow, jitter: 1s")
		}
	}, number(settings[0]))
}

// burden puts more jobs into force. It took effect if one of them has started.
func burden(v *victim, name string, add func(f *site.JobFile, rate int, size float64), size float64) action {
	apply := func(size float64) func(context.Context) error {
		return func(ctx context.Context) error {
			a := v.lab.arm
			f := site.NewJobFile(a.Journal)
			if size > 0 {
				add(f, a.o.rate, size)
			}
			text := f.String()
			if size == 0 {
				text = "jobs: []\n"
			}
			return a.Apply(ctx, name+"jobs.yaml", text)
		}
	}
	return action{Do: apply(size), Undo: apply(0), Took: v.lab.arm.hasStarted(name)}
}

// hasStarted returns a function that reports whether a job has started whose name begins so.
func (a *arm) hasStarted(name string) func(context.Context) bool {
	return func(context.Context) bool {
		text, err := os.ReadFile(a.Journal)
		return err == nil && strings.Contains(string(text), " "+name)
	}
}

// grow gives the queue of runs so many partitions, which cannot be undone. It took effect if
// runs were put on a new one.
func grow(v *victim, settings []string) action {
	a := v.lab.arm
	queue := a.Names.Runs(a.Cluster)
	return action{
		Do: func(ctx context.Context) error {
			_, err := a.Run(ctx, "topics", "resize", queue, "--partitions", settings[0])
			return err
		},
		Undo: func(context.Context) error { return nil },
		Took: func(ctx context.Context) bool {
			ends, err := v.lab.kafka.Overseer.ListEndOffsets(ctx, queue)
			return err == nil && ends[queue][int32(number(settings[0]))-1].Offset > 0
		},
	}
}
