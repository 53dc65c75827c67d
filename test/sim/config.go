package sim

import (
	"math/rand/v2"
	"time"
)

// Small returns a world of a few minutes with many faults.
func Small(seed uint64) Config {
	dice := rand.New(rand.NewPCG(seed, 0x776f726c64))
	choose := func(of ...int) int { return of[dice.IntN(len(of))] }
	c := Config{
		Seed: seed, Schedulers: choose(2, 2, 3), Workers: choose(2, 3, 4), Clusters: choose(1, 1, 2),
		Shards: int32(choose(1, 2, 3)), Partitions: choose(2, 4, 6), Jobs: choose(5, 8, 12),
		Slots: choose(4, 8, 16), RetrySlots: choose(2, 4), HeavySlots: 2, Survivors: choose(0, 1),
		Lead: time.Duration(choose(5, 5, 30, 30, 30, 20, 2, 0)) * time.Second,
		Span: time.Duration(choose(3, 4, 6)) * time.Minute, Settle: 5 * time.Minute,
		FaultEvery: time.Duration(choose(0, 8, 15, 15, 30)) * time.Second, ChangeEvery: time.Duration(choose(0, 8, 20)) * time.Second,
		Clocks: time.Duration(choose(0, 0, 0, 0, 1, 30)) * time.Second,
		Start:  time.Date(2026, 6, 10, 11, 58, 30, 0, time.UTC),
	}
	switch dice.IntN(5) {
	case 0: // clocks in Zurich go forward at 01:00 UTC
		c.Start = time.Date(2026, 3, 29, 0, 58, 0, 0, time.UTC)
	case 1: // clocks in Zurich go back at 01:00 UTC
		c.Start = time.Date(2026, 10, 25, 0, 58, 0, 0, time.UTC)
	}
	c.Lanes = choose(1, 3, 3, 3)
	c.CleanEvery = time.Duration(choose(40, 90, 1000)) * time.Second
	return c
}

// WithMessages returns a world like Small in which three more jobs send Kafka messages.
func WithMessages(seed uint64) Config {
	c := Small(seed)
	c.Messages = 3
	return c
}

// WithRepeatedClaims returns a world like Small in which workers claim dispatches again. In every
// second world, another worker may do so. Those worlds have no other faults: nothing recalls the
// claims of a worker that dies, so only the shells can keep its torn claim from being repeated.
func WithRepeatedClaims(seed uint64) Config {
	c := Small(seed)
	c.RepeatedClaims = 0.125
	if seed%2 == 0 {
		c.TornClaims, c.FaultEvery = true, 0
	}
	return c
}

// Day returns a world of a day with many jobs and a fault every half hour.
func Day(seed uint64) Config {
	c := Small(seed)
	c.Schedulers, c.Workers, c.Clusters, c.Shards, c.Partitions, c.Jobs = 2, 3, 1, 8, 6, 1000
	c.Slots, c.RetrySlots, c.Lead, c.Clocks = 32, 8, 5*time.Second, 0
	c.Span, c.Settle = 24*time.Hour, 10*time.Minute
	c.FaultEvery, c.ChangeEvery = 15*time.Minute, 5*time.Minute
	c.Lanes = 3
	c.CleanEvery = 10 * time.Minute
	c.Start = time.Date(2026, 3, 28, 12, 0, 0, 0, time.UTC)
	return c
}
