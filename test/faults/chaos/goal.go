package main

import (
	"math"
	"slices"
)

// A goal is a probe about a whole pair, from the strike to the end of its arms. The other probes
// see one second of one arm.
const (
	// extraLateness is the worst lateness of the attacked arm less that of the control arm, in
	// seconds and at least 0.
	extraLateness = "extra-lateness"
	// alertAfter is the seconds from the strike to the first incident of the alert that follows it.
	alertAfter = "alert"
	// alertsBut counts the incidents of all alerts but those that follow it.
	alertsBut = "alerts-but"
	// incidentCount counts the pages and tickets that were opened during the attack. Alerts that
	// share an incident count once.
	incidentCount = "incidents"
)

// parseGoal returns nil if the words name no goal.
func parseGoal(words []string) func(pair) float64 {
	switch {
	case slices.Equal(words, []string{extraLateness}):
		return func(p pair) float64 { return max(0, worstLate(p.attacked)-worstLate(p.control)) }
	case slices.Equal(words, []string{incidentCount}):
		return func(p pair) float64 { return float64(p.attacked.openedDuringAttack()) }
	case len(words) == 2 && words[0] == alertAfter:
		return func(p pair) float64 { return p.attacked.detected(words[1]) }
	case len(words) > 1 && words[0] == alertsBut:
		return func(p pair) float64 { return float64(len(p.attacked.incidentsBut(words[1:]))) }
	default:
		return nil
	}
}

// goals holds the pair against the goals of its experiment.
func (p pair) goals(e *experiment) (all []expectation) {
	for _, step := range e.Method {
		of := parseGoal(step.words())
		if of == nil || p.attacked.Short && step.words()[0] == alertAfter { // a short attack ends too soon
			continue
		}
		v := of(p)
		all = append(all, expectation{What: step.Name, Tolerance: step.Tolerance.String(), Worst: v, Held: step.Tolerance.holds(v)})
	}
	return all
}

// expectedAlerts returns those that a goal names.
func (e *experiment) expectedAlerts() (names []string) {
	for _, step := range e.Method {
		if words := step.words(); parseGoal(words) != nil {
			names = append(names, words[1:]...)
		}
	}
	return names
}

// incidentsBut returns the incidents since the strike, without those of some alerts.
func (f *figures) incidentsBut(alerts []string) []incident {
	return slices.DeleteFunc(slices.Clone(f.Incidents), func(i incident) bool { return i.Opened < 0 || slices.Contains(alerts, i.Alert) })
}

func (f *figures) openedDuringAttack() int {
	numbers := map[int]bool{}
	for _, i := range f.incidentsBut(nil) {
		if i.Opened <= f.Healed.Sub(f.Struck).Seconds() {
			numbers[i.Number] = true
		}
	}
	return len(numbers)
}

// detected returns infinity if the alert opened no incident.
func (f *figures) detected(alert string) float64 {
	for _, i := range f.incidentsBut(nil) {
		if i.Alert == alert {
			return i.Opened
		}
	}
	return math.Inf(1)
}
