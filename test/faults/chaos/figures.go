package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/test/faults/verify"
	"github.com/belfry-cron/belfry/test/harness/pagerduty"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// figures are what was measured in an arm. Began, Struck, Healed and Ended bound the
// load before, under and after the attack, or what would have been one.
type figures struct {
	Experiment string `json:"experiment"`
	Title      string `json:"title"`
	Pair       int    `json:"pair"`
	Attacked   bool   `json:"attacked"`
	Short      bool   `json:"short"`
	Rate       int    `json:"rate"`
	Shards     int    `json:"shards"`
	Kafka      string `json:"kafka"`
	Load       string `json:"load"` // of the machine, when the arm began

	Began  time.Time `json:"began"`
	Struck time.Time `json:"struck"`
	Healed time.Time `json:"healed"`
	Ended  time.Time `json:"ended"`

	Attacks   []attack      `json:"attacks,omitempty"`
	Expected  []expectation `json:"expected,omitempty"`
	Incidents []incident    `json:"incidents,omitempty"`
	Messages  *verify.Tally `json:"messages,omitempty"`

	Verdict    check.Verdict `json:"verdict"`
	Why        []string      `json:"why,omitempty"`
	Violations []string      `json:"violations,omitempty"`
	Dues       int           `json:"due_times"`
	Starts     int           `json:"starts"`
	Needs      int           `json:"needs,omitempty"` // of dispatched runs
	Lost       int           `json:"lost"`
	Doubled    int           `json:"doubled"`
	Others     int           `json:"other_violations"`

	Seconds []second `json:"seconds"`
}

// calmUntil returns from when on seconds may show the attack: each is observed after its end.
func (f *figures) calmUntil() time.Time { return f.Struck.Add(-time.Second - askLimit) }

// attack is what was done, and whether it took effect.
type attack struct {
	Name  string    `json:"name"`
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	Took  bool      `json:"took_effect"`
}

// expectation is a probe of the method: it is about the time since the last action.
type expectation struct {
	What      string    `json:"what"`
	Tolerance string    `json:"tolerance"`
	From      time.Time `json:"from"`
	Until     time.Time `json:"until"`
	Worst     float64   `json:"worst"`
	Held      bool      `json:"held"`
	// Untimed says that it must also hold on a machine that is too busy.
	Untimed bool `json:"untimed,omitempty"`

	activity activity
}

// incident is a page or a ticket. Its times are in seconds since the attack.
type incident struct {
	Number   int     `json:"number"` // the same for alerts that share an incident
	Alert    string  `json:"alert"`
	Page     bool    `json:"page"`
	Opened   float64 `json:"opened_after"`
	Resolved float64 `json:"resolved_after,omitempty"`
}

// add takes the figures of an arm that has ended.
func (f *figures) add(a *arm, e *check.Evidence, r check.Report) {
	f.Verdict, f.Why, f.Dues, f.Starts, f.Needs = r.Verdict, r.Why, r.Dues, r.Starts, r.Needs
	f.Lost, f.Doubled, f.Others = site.Count(r)
	for _, v := range r.Violations[:min(20, len(r.Violations))] {
		f.Violations = append(f.Violations, v.String())
	}
	a.mu.Lock()
	f.Seconds = a.seconds
	a.mu.Unlock()
	addRuns(f.Seconds, site.Starts(e, func(job string) bool { return strings.HasPrefix(job, tick) }))
	addTimers(f.Seconds, timerStarts(e))
	for _, d := range a.deeds {
		f.Attacks = append(f.Attacks, attack{Name: d.name, From: d.from, Until: d.until, Took: d.took})
	}
	for i := range f.Expected {
		f.Expected[i].judge(f.Seconds)
	}
	for n, i := range a.desk.Incidents() {
		if i.Opened.Before(f.Ended) { // then the members leave
			f.Incidents = append(f.Incidents, f.alertsOf(n+1, &i)...)
		}
	}
}

// alertsOf returns an entry for each alert that shared an incident, the earliest first.
func (f *figures) alertsOf(number int, i *pagerduty.Incident) (all []incident) {
	for alert, since := range i.Alerts {
		one := incident{Number: number, Alert: alert, Page: isPage(i), Opened: since.Sub(f.Struck).Seconds()}
		if i.Status == pagerduty.Resolved {
			one.Resolved = i.Ended.Sub(f.Struck).Seconds()
		}
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b incident) int { return cmp.Or(cmp.Compare(a.Opened, b.Opened), cmp.Compare(a.Alert, b.Alert)) })
	return all
}

func (x *expectation) judge(all []second) {
	p, err := parseProbe(x.activity.words())
	stretch := between(all, x.From.Add(-time.Second), x.Until) // with the second of the action
	if err != nil || len(stretch) == 0 {
		return // it was read before, and the machine was too busy to look
	}
	x.Worst = p.over(stretch)
	x.Held = x.activity.Tolerance.holds(x.Worst)
}

// steady names what was not as the hypothesis says in a stretch of time: each probe
// with how many seconds were beyond its tolerance, and the worst.
func (h *hypothesis) steady(all []second) []string {
	var out []string
	for _, a := range h.Probes {
		p, err := parseProbe(a.words())
		if err != nil || len(all) == 0 {
			return []string{"nothing was observed"}
		}
		n := 0
		for i := range all {
			if !a.Tolerance.holds(p.of(&all[i])) {
				n++
			}
		}
		if n > 0 {
			out = append(out, fmt.Sprintf("%s: %d of %d seconds, worst %.3g", a.Name, n, len(all), p.over(all)))
		}
	}
	return out
}

// recovered is how many seconds after the attack was undone the steady state was back
// for good, and false if it was not.
func (h *hypothesis) recovered(f *figures) (float64, bool) {
	after := between(f.Seconds, f.Healed, f.Ended)
	for i := range slices.Backward(after) {
		if len(h.steady(after[i:i+1])) > 0 {
			if i == len(after)-1 {
				return 0, false
			}
			return after[i+1].At.Sub(f.Healed).Seconds(), true
		}
	}
	return 0, len(after) > 0
}
