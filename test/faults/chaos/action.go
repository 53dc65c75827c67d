package main

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
)

// action is an attack on one victim.
type action = testbed.Attack

// onProcess makes a verb's attack of one that has no settings.
func onProcess(attack func(*testbed.Process) action) func(*victim, []string) action {
	return func(v *victim, _ []string) action { return attack(v.Process) }
}

// verb is the first word of an attack. Its settings come before its victims.
type verb struct {
	settings []string // what each must be
	network  bool     // whether the victim must be on a host of its own
	only     string   // its one victim; empty for any process
	attack   func(v *victim, settings []string) action
}

// The kinds of settings.
const (
	aPercent  = "PERCENT"
	aNumber   = "NUMBER"
	aDuration = "DURATION"
	aRate     = "RATE" // as tc reads it: 3mbit
)

func verbs() map[string]verb {
	return map[string]verb{
		"kill":      {attack: onProcess(testbed.Kill)},
		"terminate": {attack: onProcess(testbed.Terminate)},
		"freeze":    {attack: onProcess(testbed.Freeze)},
		"cut":       {network: true, attack: onProcess(testbed.Cut)},
		"deafen":    {network: true, attack: deafen},
		"mute":      {network: true, attack: mute},
		"depose":    {network: true, attack: depose},
		"lose":      {network: true, settings: []string{aPercent}, attack: lose},
		"slow":      {network: true, settings: []string{aRate}, attack: slow},
		"delay":     {network: true, settings: []string{aDuration, aDuration}, attack: delay},
		"skew":      {settings: []string{aDuration}, attack: clock},
		"throttle":  {settings: []string{aPercent}, attack: throttle},
		"burn":      {settings: []string{aNumber}, attack: burn},
		"exhaust":   {attack: exhaust},
		"surge":     {only: jobsOf, settings: []string{aNumber}, attack: surge},
		"exceed":    {only: jobsOf, settings: []string{aNumber}, attack: exceed},
		"flood":     {only: jobsOf, settings: []string{aNumber}, attack: flood},
		"crowd":     {only: jobsOf, attack: crowd},
		"compute":   {only: jobsOf, settings: []string{aNumber}, attack: compute},
		"query":     {only: jobsOf, settings: []string{aNumber}, attack: query},
		"fail":      {only: jobsOf, settings: []string{aPercent}, attack: fail},
		"grow":      {only: queueOf, settings: []string{aNumber}, attack: grow},
		"hang":      {only: stateOf, attack: hang},
		"stall":     {only: dnsOf, settings: []string{aDuration}, attack: stall},
		"break":     {only: dnsOf, attack: breakNames},
		"fill":      {only: diskOf, attack: fill},
		"damage":    {only: diskOf, attack: damage},
		"set":       {only: clocksOf, settings: []string{aDuration}, attack: setClocks},
	}
}

// number and duration read settings that parseAction has checked. Bad ones are 0.
func number(setting string) float64 {
	n, _ := strconv.ParseFloat(strings.TrimSuffix(setting, "%"), 64)
	return n
}

func duration(setting string) time.Duration {
	d, _ := time.ParseDuration(setting)
	return d
}

// Two verbs have no victims. Healing undoes all attacks so far and waits until Kafka is
// whole. Waiting does nothing: probes after it are about its pause alone.
const (
	healing = "heal"
	waiting = "wait"
)

// parseAction reads the words of an attack.
func parseAction(words []string) (v verb, settings, victims []string, err error) {
	all := verbs()
	known := strings.Join(slices.Sorted(maps.Keys(all)), ", ") + " with victims, heal and wait"
	if len(words) == 0 {
		return v, nil, nil, fmt.Errorf("an action needs arguments: there are %s", known)
	}
	if len(words) == 1 && (words[0] == healing || words[0] == waiting) {
		return v, nil, nil, nil
	}
	v, ok := all[words[0]]
	if !ok {
		return v, nil, nil, fmt.Errorf("unknown action %q: there are %s", words[0], known)
	}
	if len(words) < 2+len(v.settings) {
		return v, nil, nil, fmt.Errorf("%s needs %s", words[0], strings.Join(append(slices.Clone(v.settings), "VICTIM…"), " "))
	}
	settings, victims = words[1:1+len(v.settings)], words[1+len(v.settings):]
	for i, kind := range v.settings {
		if kind == aDuration && duration(settings[i]) == 0 || (kind == aPercent || kind == aNumber) && number(settings[i]) <= 0 {
			return v, nil, nil, fmt.Errorf("%s needs a %s, not %q", words[0], kind, settings[i])
		}
	}
	for _, name := range victims {
		if !slices.Contains(victimNames(), name) {
			return v, nil, nil, fmt.Errorf("unknown victim %q: there are %s", name, strings.Join(victimNames(), ", "))
		}
		if name != v.only && (v.only != "" || slices.Contains(things(), name)) {
			return v, nil, nil, fmt.Errorf("%s is not for %s", words[0], name)
		}
	}
	return v, settings, victims, nil
}
