package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// tolerance is how much worse than the baseline a relative metric may be.
const tolerance = 1.15

// spawnAlone stands for a binary in the rounds of os/exec alone.
const spawnAlone = "os/exec"

// metric is a column of a part's table. Less is better.
type metric struct {
	name string
	// limit is the goal for the median, or zero if there is none.
	limit float64
	// relative means that the median may be at most tolerance times the baseline's.
	relative bool
	// overBaseline is the goal for the median as a multiple of the baseline's, in place of tolerance.
	overBaseline float64
	// overSpawn is the goal for the median as a multiple of that of os/exec alone, or zero if there is none.
	overSpawn float64
}

// subject is a binary with its results: for each metric, the value of each round.
type subject struct {
	name, bin string
	values    [][]float64
}

// compare calls measure for each binary in each round, and prints the rounds, the medians and
// the verdicts. measure returns a value for each metric. The binaries take turns in going first,
// so that neither profits from a machine that warms up. compare returns the current binary's medians.
func (b *bench) compare(metrics []metric, measure func(bin string) ([]float64, error)) ([]float64, error) {
	current := &subject{"current", b.current, make([][]float64, len(metrics))}
	baseline := &subject{"baseline", b.baseline, make([][]float64, len(metrics))}
	order := []*subject{current}
	if b.baseline != "" {
		order = []*subject{baseline, current}
	}
	alone := &subject{spawnAlone, spawnAlone, make([][]float64, len(metrics))}
	if slices.ContainsFunc(metrics, func(m metric) bool { return m.overSpawn > 0 }) {
		order = append(order, alone)
	}
	b.printf("%-17s", "")
	for _, m := range metrics {
		b.printf(" %16s", m.name)
	}
	b.printf("\n")
	for round := 1; round <= b.rounds; round++ {
		for _, s := range order {
			values, err := measure(s.bin)
			if err != nil {
				return nil, fmt.Errorf("%s, round %d: %w", s.name, round, err)
			}
			for i, v := range values {
				s.values[i] = append(s.values[i], v)
			}
			b.printRow(fmt.Sprintf("%s %d", s.name, round), values)
		}
		slices.Reverse(order)
	}
	for _, s := range order {
		b.printRow(s.name+" median", s.medians())
	}
	after := current.medians()
	for i, m := range metrics {
		if m.limit > 0 {
			b.printVerdict(m.name, after[i], m.limit)
		}
		if m.relative && b.baseline != "" {
			b.printVerdict(m.name+", current / baseline", after[i]/baseline.medians()[i], cmp.Or(m.overBaseline, tolerance))
		}
		if m.overSpawn > 0 {
			b.printVerdict(m.name+", current / os/exec", after[i]/alone.medians()[i], m.overSpawn)
		}
	}
	return after, nil
}

// compareTogether is like compare, but measures the binaries at the same time. That suits processes that mostly sleep.
func (b *bench) compareTogether(metrics []metric, measure func(bin string) ([]float64, error)) error {
	type result struct {
		values []float64
		err    error
	}
	start := func(bin string) chan result {
		done := make(chan result, 1)
		go func() {
			values, err := measure(bin)
			done <- result{values, err}
		}()
		return done
	}
	var other chan result // the round's second binary, once the first was asked for
	_, err := b.compare(metrics, func(bin string) ([]float64, error) {
		switch {
		case other != nil:
			r := <-other
			other = nil
			return r.values, r.err
		case bin == b.baseline:
			other = start(b.current)
		case b.baseline != "":
			other = start(b.baseline)
		}
		return measure(bin)
	})
	return err
}

func (s *subject) medians() []float64 {
	all := make([]float64, len(s.values))
	for i, rounds := range s.values {
		all[i] = site.Median(rounds)
	}
	return all
}

func (b *bench) printRow(name string, values []float64) {
	b.printf("%-17s", name)
	for _, v := range values {
		b.printf(" %16.2f", v)
	}
	b.printf("\n")
}

func (b *bench) printVerdict(name string, value, limit float64) {
	verdict := "missed"
	if value <= limit {
		verdict = "met"
	}
	b.printf("%s: %.2f, goal at most %g: %s\n", name, value, limit, verdict)
}
