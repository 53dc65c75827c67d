package main

import (
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// Each load gets stagingTime to stage its runs, and is then measured for measuringTime.
	stagingTime, measuringTime = 10 * time.Second, 5 * time.Second
	// firstFactor and lastFactor bound the load at which the capacity is looked for, as multiples of the usual one.
	firstFactor, lastFactor = 2, 512
)

const (
	// shellsPerTick is how many shells a second the machine must manage for each job that is due each second. Three
	// brokers, six members and Prometheus share it. With fewer, the load before the attack already fills it.
	shellsPerTick = 50
	// rateStep is the lowest rate. Rates are multiples of it, so that an interrupted command usually chooses the same again.
	rateStep = 5
)

// rateForMachine measures the machine, and returns the first load that runSteadyPair tries. That is at most limit.
func rateForMachine(ctx context.Context, limit int) (int, error) {
	shells, err := site.ShellsPerSecond(ctx)
	rate := min(limit, max(rateStep, int(shells/shellsPerTick/rateStep)*rateStep))
	site.Logf("the machine runs %.0f shells a second, so %d jobs are due each second", shells, rate)
	return rate, err
}

// runSteadyPair is like runPair. If the experiment overloads the machine, it lowers the usual load until that is steady.
// The brokers take about half of the processor time, which rateForMachine cannot measure.
func (o *options) runSteadyPair(ctx context.Context, l *lab, e *experiment, n int) (pair, error) {
	for {
		p, err := o.runPair(ctx, l, e, n)
		if err != nil || !e.uses("exceed") {
			return p, err
		}
		rate := nextRate(e, p, o.overloadFrom)
		if rate == o.overloadFrom {
			return p, nil
		}
		site.Logf("the machine is not steady with %d jobs a second, so the pair is repeated with %d", o.overloadFrom, rate)
		o.overloadFrom = rate
	}
}

// nextRate returns the rate of a pair if that was steady without the attack, and otherwise half of it, down to rateStep.
func nextRate(e *experiment, p pair, rate int) int {
	inControl, beforeAttack := p.unsteady(&e.Hypothesis)
	if len(inControl)+len(beforeAttack) == 0 {
		return rate
	}
	return min(rate, max(rateStep, rate/2/rateStep*rateStep))
}

// exceed offers so many times the runs that the machine can finish. It took effect if runs are behind.
func exceed(v *victim, settings []string) action {
	a := v.lab.arm
	do := func(ctx context.Context) error {
		capacity, err := a.measureCapacity(ctx, v)
		if err != nil {
			return err
		}
		offered := number(settings[0]) * capacity
		site.Logf("  the machine finishes %.0f runs a second, and gets %.0f", capacity, offered)
		return surgeBy(v, offered/float64(a.o.rate)).Do(ctx)
	}
	return action{Do: do, Undo: surgeBy(v, 1).Undo, Took: func(context.Context) bool { return a.overdue() > a.o.rate }}
}

// measureCapacity doubles the load until the backlog grows. It returns how many runs a second ended then.
func (a *arm) measureCapacity(ctx context.Context, v *victim) (float64, error) {
	for factor := firstFactor; factor <= lastFactor; factor *= 2 {
		site.Logf("  %d runs a second", factor*a.o.rate)
		if err := surgeBy(v, float64(factor)).Do(ctx); err != nil {
			return 0, err
		}
		if err := site.Wait(ctx, stagingTime); err != nil {
			return 0, err
		}
		ended, overdue := a.Progress(time.Now()).Ended, a.overdue()
		if err := site.Wait(ctx, measuringTime); err != nil {
			return 0, err
		}
		if a.overdue() > overdue+a.o.rate {
			measured := float64(a.Progress(time.Now()).Ended-ended) / measuringTime.Seconds()
			// If the machine stalls while it is measured, twice the result would be less than the usual load.
			return max(measured, float64(a.o.rate)), nil
		}
	}
	return 0, errors.New("the machine keeps up with the highest load: raise -rate")
}

// overdue returns how many runs should have ended by now, and have not.
func (a *arm) overdue() int { return a.Progress(time.Now().Add(-testbed.OnTime)).Open }
