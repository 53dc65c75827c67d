package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/sim/check"
)

// calmArm is an arm of 40 seconds in which all is well, struck after ten and healed
// after twenty-five.
func calmArm(attacked bool) *figures {
	begin := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	f := &figures{
		Attacked: attacked, Verdict: check.Pass, Began: begin, Struck: begin.Add(10 * time.Second),
		Healed: begin.Add(25 * time.Second), Ended: begin.Add(40 * time.Second),
	}
	for i := range 40 {
		f.Seconds = append(f.Seconds, second{At: begin.Add(time.Duration(i) * time.Second), Due: 10, OnTime: 10, Worst: 0.01, Controller: 1})
	}
	if attacked {
		f.Attacks = []attack{{Name: "kill scheduler-1", Took: true}}
	}
	return f
}

func judged(t *testing.T, change func(control, attacked *figures)) outcome {
	t.Helper()
	return judgedAs(t, "scheduler-killed", change)
}

func judgedAs(t *testing.T, name string, change func(control, attacked *figures)) outcome {
	t.Helper()
	e, err := readExperiment("experiments/" + name + ".yaml")
	require.NoError(t, err)
	p := pair{control: calmArm(false), attacked: calmArm(true)}
	change(p.control, p.attacked)
	return p.judge(e)
}

func TestAPairThatNobodyFeltPasses(t *testing.T) {
	o := judged(t, func(_, _ *figures) {})
	require.Equal(t, check.Pass, o.Verdict, o.Why)
	require.Zero(t, o.Recovered)
}

func TestLoadIsLoweredUntilItIsSteady(t *testing.T) {
	e, err := readExperiment("experiments/load-overload.yaml")
	require.NoError(t, err)
	p := pair{control: calmArm(false), attacked: calmArm(true)}
	p.attacked.Seconds[20].OnTime = 0 // during the attack
	require.Equal(t, 35, nextRate(e, p, 35))

	p.control.Seconds[30].OnTime = 9
	require.Equal(t, 15, nextRate(e, p, 35))
	require.Equal(t, 5, nextRate(e, p, 5))
}

func TestAPairThatProvesNothingIsInvalid(t *testing.T) {
	for name, change := range map[string]func(control, attacked *figures){
		"the control arm was late":            func(c, _ *figures) { c.Seconds[30].OnTime = 9 },
		"it was late before the attack":       func(_, a *figures) { a.Seconds[3].OnTime = 9 },
		"nothing was seen of the attack":      func(_, a *figures) { a.Attacks[0].Took = false },
		"there was too little load to say so": func(c, _ *figures) { c.Verdict = check.Invalid },
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, check.Invalid, judged(t, change).Verdict)
		})
	}
}

func TestWhatWasNotExpectedFails(t *testing.T) {
	for name, change := range map[string]func(control, attacked *figures){
		"a run was lost":            func(_, a *figures) { a.Verdict, a.Lost = check.Fail, 1 },
		"an expectation was broken": func(_, a *figures) { a.Expected = []expectation{{What: "nobody is woken", Worst: 1}} },
		"it never was well again":   func(_, a *figures) { a.Seconds[39].Unowned = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, check.Fail, judged(t, change).Verdict)
		})
	}
}

func TestABusyMachineOnlyExcusesLateness(t *testing.T) {
	for name, c := range map[string]struct {
		change func(control, attacked *figures)
		want   check.Verdict
	}{
		"late runs":       {func(c, _ *figures) { c.Seconds[30].OnTime = 9 }, check.Pass},
		"no effect":       {func(_, a *figures) { a.Attacks[0].Took = false }, check.Invalid},
		"too little load": {func(c, _ *figures) { c.Verdict = check.Invalid }, check.Invalid},
		"a lost run":      {func(c, a *figures) { c.Verdict, a.Verdict = check.Invalid, check.Fail }, check.Fail},
		"a blind doctor":  {func(_, a *figures) { a.Expected = []expectation{{Untimed: true}} }, check.Fail},
	} {
		p := pair{control: calmArm(false), attacked: calmArm(true)}
		c.change(p.control, p.attacked)
		require.Equal(t, c.want, p.judgeUntimed(), name)
	}
}

func TestTheTimeToRecoverIsMeasured(t *testing.T) {
	o := judged(t, func(_, a *figures) {
		for i := 12; i < 31; i++ {
			a.Seconds[i].OnTime = 5
		}
	})
	require.Equal(t, check.Pass, o.Verdict, o.Why)
	require.InDelta(t, 6, o.Recovered, 0.01) // healed after 25 s, well from the 31st on
}

func TestTheRecordLeavesInvalidPairsOutOfItsFigures(t *testing.T) {
	e, err := readExperiment("experiments/scheduler-killed.yaml")
	require.NoError(t, err)
	o := options{out: t.TempDir()}
	for n, late := range []float64{2, 0.5, 99} {
		control, attacked := calmArm(false), calmArm(true)
		attacked.Seconds[12].Worst, attacked.Attacks[0].Took = late, late < 99
		attacked.Incidents = []incident{{Alert: "NoScheduler", Page: true, Opened: 10 * late}}
		for _, f := range []*figures{control, attacked} {
			f.Pair, f.Dues = n+1, 100
			require.NoError(t, o.save(e, f))
		}
	}
	var record strings.Builder
	require.NoError(t, o.record(&record, []*experiment{e}))
	require.Contains(t, record.String(), "| 0, 2, 1 | 400, 0, 0 | 0.01 s, 2.00 s | 0.0 s | **NoScheduler** 20 s |")
	require.Contains(t, record.String(), "| scheduler | 2 | 1 | 12.5 s | 0.0 s | 80.0 s |")
	require.Contains(t, record.String(), "| **NoScheduler** | 2 | 1 | 2 |")
}
