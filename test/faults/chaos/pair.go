package main

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/test/sim/check"
)

// pair is the same load twice.
type pair struct {
	control, attacked *figures
	alone             bool
}

func (p *pair) arm(attacked bool) **figures {
	if attacked {
		return &p.attacked
	}
	return &p.control
}

func (p *pair) whole() bool { return p.control != nil && p.attacked != nil }

// orAlone has the seconds before the attack stand in for a control arm that was not run.
func (p pair) orAlone() pair {
	if a := p.attacked; a != nil && p.control == nil {
		p.alone, p.control = true, &figures{
			Pair: a.Pair, Verdict: check.Pass, Began: a.Began, Struck: a.Began, Ended: a.calmUntil(), Seconds: a.Seconds,
		}
	}
	return p
}

// outcome is what a pair says.
type outcome struct {
	Verdict  check.Verdict
	Why      []string
	Expected []expectation

	Lost, Doubled int
	// Control and Attacked are the worst lateness of scheduled runs between the strike
	// and the end, in seconds.
	Control, Attacked float64
	// Recovered is how many seconds after the attack was undone the steady state was
	// back, NaN if it was not.
	Recovered float64
	// Detected is how many seconds after the strike the first incident was opened,
	// NaN if there was none. Resolved is how many seconds after the attack was undone the last page
	// was closed, NaN if there was none or one stayed open.
	Detected, Resolved float64
	// Pages and Tickets name the alerts, Unexpected those that the experiment does not name.
	Pages, Tickets, Unexpected []string
}

// judge compares the arms. A pair is invalid if the control arm left the steady state,
// the other arm was not in it before it was attacked, or an attack took no effect.
func (p pair) judge(e *experiment) outcome {
	h := &e.Hypothesis
	o := outcome{
		Verdict: check.Pass, Lost: p.control.Lost + p.attacked.Lost, Doubled: p.control.Doubled + p.attacked.Doubled,
		Control: worstLate(p.control), Attacked: worstLate(p.attacked), Recovered: math.NaN(), Detected: math.NaN(), Resolved: math.NaN(),
		Expected: slices.Concat(p.attacked.Expected, p.goals(e)),
	}
	say := func(v check.Verdict, format string, args ...any) {
		o.Why = append(o.Why, fmt.Sprintf(format, args...))
		if o.Verdict != check.Fail {
			o.Verdict = v
		}
	}
	for _, f := range []*figures{p.control, p.attacked} {
		if f.Verdict != check.Pass {
			say(f.Verdict, "%s arm: the judge says %s: %d lost, %d doubled, %d other violations %v", group(f.Attacked), f.Verdict, f.Lost, f.Doubled, f.Others, f.Why)
		}
		if m := f.Messages; m != nil && m.Missing+m.Doubled > 0 {
			say(check.Fail, "%s arm: of %d messages %d are missing and %d doubled", group(f.Attacked), m.Acknowledged, m.Missing, m.Doubled)
		}
	}
	inControl, beforeAttack := p.unsteady(h)
	for _, text := range inControl {
		say(check.Invalid, "control arm: %s", text)
	}
	for _, text := range beforeAttack {
		say(check.Invalid, "before the attack: %s", text)
	}
	for _, a := range p.attacked.Attacks {
		if !a.Took {
			say(check.Invalid, "no effect was seen of: %s", a.Name)
		}
	}
	if o.Verdict == check.Invalid {
		return o
	}
	for _, x := range o.Expected {
		if !x.Held {
			say(check.Fail, "%s: %.3g, expected %s", x.What, x.Worst, x.Tolerance)
		}
	}
	if after, ok := h.recovered(p.attacked); ok {
		o.Recovered = after
	} else {
		say(check.Fail, "the steady state was not back when the arm ended: %v", h.steady(between(p.attacked.Seconds, p.attacked.Healed, p.attacked.Ended)))
	}
	o.addIncidents(p.attacked)
	for _, i := range p.attacked.incidentsBut(e.expectedAlerts()) {
		o.Unexpected = append(o.Unexpected, i.Alert)
	}
	return o
}

// unsteady says how the arms have left the steady state while nothing attacked them.
func (p pair) unsteady(h *hypothesis) (inControl, beforeAttack []string) {
	inControl = h.steady(between(p.control.Seconds, p.control.Began, p.control.Ended))
	beforeAttack = h.steady(between(p.attacked.Seconds, p.attacked.Began, p.attacked.calmUntil()))
	return inControl, beforeAttack
}

// judgeUntimed returns the verdict on what a busy machine does not excuse: nothing may be lost or
// doubled, there must have been load, and each attack must have taken effect.
func (p pair) judgeUntimed() check.Verdict {
	verdict := check.Pass
	for _, f := range []*figures{p.control, p.attacked} {
		if m := f.Messages; f.Verdict == check.Fail || m != nil && m.Missing+m.Doubled > 0 || f.Attacked && f.missedUntimed() {
			return check.Fail
		}
		if f.Verdict != check.Pass || slices.ContainsFunc(f.Attacks, func(a attack) bool { return !a.Took }) {
			verdict = check.Invalid
		}
	}
	return verdict
}

func (o *outcome) addIncidents(f *figures) {
	var closed []float64
	for _, i := range f.incidentsBut(nil) {
		if math.IsNaN(o.Detected) {
			o.Detected = i.Opened
		}
		if i.Page {
			o.Pages, closed = append(o.Pages, i.Alert), append(closed, i.Resolved)
		} else {
			o.Tickets = append(o.Tickets, i.Alert)
		}
	}
	if len(closed) > 0 && !slices.Contains(closed, 0) {
		o.Resolved = max(0, slices.Max(closed)-f.Healed.Sub(f.Struck).Seconds())
	}
}

func worstLate(f *figures) float64 {
	worst := 0.0
	for _, s := range between(f.Seconds, f.Struck.Add(-time.Second), f.Ended) {
		worst = max(worst, s.Worst)
	}
	return worst
}
