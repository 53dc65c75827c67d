package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// second is what was observed within one second of an arm.
type second struct {
	At time.Time `json:"at"`

	// Due counts the scheduled runs that were to start in it, OnTime those that did
	// within a second. Worst is the lateness of the latest, in seconds, and Early
	// how much too soon one started.
	Due    int     `json:"due"`
	OnTime int     `json:"on_time"`
	Worst  float64 `json:"worst_late"`
	Early  float64 `json:"worst_early"`
	// Backlog counts the runs of earlier seconds that had not started at its end.
	Backlog int `json:"backlog"`

	// TimerLate is the lateness of the latest timer that was due in it, in seconds.
	TimerLate float64 `json:"timer_late,omitempty"`

	// Computing is the most commands of the attack compute that ran on one worker.
	Computing int `json:"computing,omitempty"`
	// Refused counts the queries of the attack query that the database has refused so far.
	Refused int `json:"refused,omitempty"`

	// Messages counts those that Kafka acknowledged to test/faults/verify.
	Messages int `json:"messages"`

	// Partitions counts those of all topics, 0 if nobody answered.
	Partitions int `json:"partitions"`
	// Leaderless counts partitions without a leader, all of them if nobody answered.
	// Short counts those that lack a replica in sync.
	Leaderless int `json:"leaderless"`
	Short      int `json:"short_of_replicas"`
	Controller int `json:"controller"` // 1 if one is active
	// Unowned counts shards without an owner.
	Unowned int `json:"unowned"`
	// Servers counts those that are ready.
	Servers int `json:"servers"`

	// Pages and Tickets are the open incidents, by alert. Silence is how many seconds
	// ago the watchdog was heard.
	Pages   []string `json:"pages,omitempty"`
	Tickets []string `json:"tickets,omitempty"`
	Silence float64  `json:"watchdog_silent"`
	// Woken counts the pages so far, also those that are resolved.
	Woken int `json:"woken"`

	// The machine: its processors in percent, its memory, its disk and what was written to
	// it in MB, and the seconds that Kafka took to say who leads.
	CPU     float64 `json:"cpu"`
	Memory  float64 `json:"memory"`
	Disk    float64 `json:"disk"`
	Written float64 `json:"written"`
	Answer  float64 `json:"kafka_answered_after"`
	// Processes counts those of Kafka and of Belfry that live, Shutdowns how many fewer that are.
	Processes int `json:"processes"`
	Shutdowns int `json:"shutdowns"`

	// The network: the seconds of a packet between two zones and of a look-up of a name, and the
	// percentage of the members' packets that were sent again.
	RoundTrip float64 `json:"round_trip"`
	LookUp    float64 `json:"look_up"`
	Resent    float64 `json:"resent"`
	// Clock is by how many seconds the worst clock of a member was wrong.
	Clock float64 `json:"clock_off"`
}

// probe is a figure of one second. A stretch of time is as good as its worst second.
type probe struct {
	of    func(*second) float64
	worst func(a, b float64) float64
}

func least(a, b float64) float64 { return min(a, b) }
func most(a, b float64) float64  { return max(a, b) }

func probes() map[string]probe {
	return map[string]probe{
		"on-time":     {of: func(s *second) float64 { return 100 * float64(s.OnTime) / float64(max(1, s.Due)) }, worst: least},
		"lateness":    {of: func(s *second) float64 { return s.Worst }, worst: most},
		"timer-late":  {of: func(s *second) float64 { return s.TimerLate }, worst: most},
		"backlog":     {of: func(s *second) float64 { return float64(s.Backlog) }, worst: most},
		"computing":   {of: func(s *second) float64 { return float64(s.Computing) }, worst: most},
		"refused":     {of: func(s *second) float64 { return float64(s.Refused) }, worst: most},
		"earliness":   {of: func(s *second) float64 { return s.Early }, worst: most},
		"servers":     {of: func(s *second) float64 { return float64(s.Servers) }, worst: least},
		"woken":       {of: func(s *second) float64 { return float64(s.Woken) }, worst: most},
		"messages":    {of: func(s *second) float64 { return float64(s.Messages) }, worst: least},
		"leaderless":  {of: func(s *second) float64 { return float64(s.Leaderless) }, worst: most},
		"controllers": {of: func(s *second) float64 { return float64(s.Controller) }, worst: least},
		"unowned":     {of: func(s *second) float64 { return float64(s.Unowned) }, worst: most},
		"pages":       {of: func(s *second) float64 { return float64(len(s.Pages)) }, worst: most},
		"watchdog":    {of: func(s *second) float64 { return s.Silence }, worst: most},
	}
}

// parseProbe reads the words of a probe.
func parseProbe(words []string) (probe, error) {
	all := probes()
	known := strings.Join(slices.Sorted(maps.Keys(all)), ", ") +
		fmt.Sprintf(", and in the method of a lab %s CHECK, %s, %s, %s NAME and %s NAME…", doctorFinds, extraLateness, incidentCount, alertAfter, alertsBut)
	if len(words) != 1 {
		return probe{}, fmt.Errorf("a probe is one of %s", known)
	}
	p, ok := all[words[0]]
	if !ok {
		return probe{}, fmt.Errorf("unknown probe %q: there are %s", words[0], known)
	}
	return p, nil
}

// over is the figure of the worst of some seconds, of which there must be one.
func (p probe) over(all []second) float64 {
	v := p.of(&all[0])
	for i := range all {
		v = p.worst(v, p.of(&all[i]))
	}
	return v
}

// between returns the seconds that began in [from, until).
func between(all []second, from, until time.Time) []second {
	find := func(t time.Time) int {
		i, _ := slices.BinarySearchFunc(all, t, func(s second, t time.Time) int { return s.At.Compare(t) })
		return i
	}
	return all[find(from):max(find(from), find(until))]
}
