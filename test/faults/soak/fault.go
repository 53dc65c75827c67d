package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

const (
	// afterwards is how long the effects of a fault last after its end.
	afterwards = 10 * time.Second
	// longFreeze is long enough for schedulers to treat the started runs of a
	// frozen worker as lost.
	longFreeze = 36 * time.Second
)

// fault is a fault, and whether it took effect.
type fault struct {
	Name, Victim string
	From, Until  time.Time
	worked       bool
}

// landed reports whether the victim was working when the fault began: it must
// have written an event shortly before.
func (f *fault) landed(e *check.Evidence) bool {
	if !f.worked || f.Victim == "" {
		return f.worked
	}
	for i := range e.Events {
		ev := &e.Events[i]
		if ev.By == f.Victim && ev.At.Before(f.From) && ev.At.After(f.From.Add(-afterwards)) {
			return true
		}
	}
	return false
}

// faultsUntil causes one fault after the other. Each turn contains every kind
// once, in an order that depends on the seed.
func (w *world) faultsUntil(ctx context.Context, from, until time.Time) error {
	kinds := []string{"kill scheduler", "freeze worker", "kill broker", "freeze scheduler", "kill worker", "freeze broker"}
	turn := slices.Clone(kinds)
	at := from.Add(w.o.every / 2)
	for i := 0; at.Add(w.o.every / 2).Before(until.Add(time.Second)); i++ {
		if i%len(kinds) == 0 {
			w.dice.Shuffle(len(turn), func(a, b int) { turn[a], turn[b] = turn[b], turn[a] })
		}
		if err := site.Wait(ctx, max(0, time.Until(at))); err != nil {
			return err
		}
		f, err := w.fault(ctx, turn[i%len(turn)], i/len(turn))
		if err != nil {
			return fmt.Errorf("%s: %w", turn[i%len(turn)], err)
		}
		w.faults = append(w.faults, f)
		done := w.Progress(f.Until)
		site.Logf("%s, %s; until now %d dispatched, %d started, %d ended", f.Name, f.Until.Sub(f.From).Round(time.Second/10),
			done.Dispatched, done.Started, done.Ended)
		for at = at.Add(w.o.every); at.Before(time.Now()); {
			at = at.Add(w.o.every)
		}
	}
	return nil
}

// fault causes a fault, waits, and ends it.
func (w *world) fault(ctx context.Context, kind string, turn int) (fault, error) {
	victims := map[string]*testbed.Process{
		"broker":    w.brokers.Broker(int32(1 + w.dice.IntN(3))),
		"scheduler": testbed.Member(w.Installation, fmt.Sprintf("scheduler-%d", 1+w.dice.IntN(2)), w.start),
		"worker":    testbed.Member(w.Installation, fmt.Sprintf("worker-%d", 1+w.dice.IntN(3)), w.start),
	}
	lasts := min(w.o.every/2, 6*time.Second+time.Duration(w.dice.Int64N(int64(6*time.Second))))
	if kind == "freeze worker" && turn%2 == 1 {
		lasts = longFreeze
	}
	verb, role, _ := strings.Cut(kind, " ")
	victim := victims[role]
	attack := testbed.Freeze(victim)
	if verb == "kill" {
		attack = testbed.Kill(victim)
	}

	f := fault{Name: verb + " " + victim.Name, From: testbed.Now()}
	if role != "broker" {
		f.Victim = victim.Name
	}
	wasAlive := !victim.Gone(ctx)
	if err := attack.Do(ctx); err != nil {
		return f, err
	}
	err := site.Wait(ctx, lasts)
	f.worked = wasAlive && attack.Took(ctx)
	err = errors.Join(err, attack.Undo(ctx))
	if err == nil && kind == "kill broker" {
		_, err = w.brokers.AwaitWhole(ctx)
	}
	f.Until = testbed.Now()
	return f, err
}
