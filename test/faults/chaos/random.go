package main

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// randomExperiment attacks up to three processes at once, sometimes none, again and again. It ends
// after span, usually before its last rounds, because each round also waits for Kafka. It expects nothing but
// the judge's approval, and the steady state of like at the end.
func randomExperiment(like *experiment, span time.Duration, seed uint64) *experiment {
	e := &experiment{
		name: fmt.Sprintf("random-%d", seed), Title: "Faults at random", Description: fmt.Sprintf("Seed %d, for %s.", seed, span),
		Hypothesis: like.Hypothesis, limit: span,
	}
	e.Configuration.Pairs = 1
	e.Rollbacks = []activity{newAction(healing, 30)} // for alerts to end
	add := func(words string, seconds int) {
		a := newAction(words, seconds)
		e.Method, span = append(e.Method, a), span-a.pause()
	}
	dice := rand.New(rand.NewPCG(seed, 0))
	attacks := []string{"kill", "freeze", "cut", "deafen", "mute", "lose 30", "delay 200ms 150ms"}
	for span > 0 {
		for _, n := range dice.Perm(zones * len(kinds()))[:dice.IntN(4)] {
			add(fmt.Sprintf("%s %s-%d", attacks[dice.IntN(len(attacks))], kinds()[n/zones], 1+n%zones), dice.IntN(2))
		}
		add(waiting, 2+dice.IntN(10))
		add(healing, 1+dice.IntN(4))
	}
	return e
}

// newAction returns an action with a pause of that many seconds.
func newAction(words string, seconds int) activity {
	a := activity{Name: words, Type: text{value: "action"}}
	a.Provider.Arguments.value, a.Pauses.After = words, float64(seconds)
	return a
}
