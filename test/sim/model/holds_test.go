package model

import (
	"slices"
	"testing"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestHoldsAgreeWithTheModel(t *testing.T) {
	compare(t, func(seed uint64) features { return features{hosts: seed%2 == 0, holds: true} })
}

// In this seed, a backfill ignores the needs of a held run, and a second backfill covers the same due time.
func TestTwoBackfillsOfAHeldRun(t *testing.T) {
	newWorld(t, 864909150, features{hosts: true, holds: true, flags: true}).play()
}

func TestRareHoldsAgreeWithTheModel(t *testing.T) {
	for name, seed := range map[string]uint64{
		"a backfill adopts a requeue that waits for its turn": 400001273,
		"a chain leaves out a skip that is forgotten":         400000010,
		"a run is replaced while its hosts wait for a hold":   400000696,
		"a requeue falls among forgotten results":             672001480,
		"a backfill repeats the success before a needed one":  662000711,
		"a backfill repeats the day before a holiday":         640000727,
		"a run gets a new need while its job has no room":     640001024,
	} {
		t.Run(name, func(t *testing.T) { newWorld(t, seed, features{hosts: seed%2 == 0, holds: true, flags: true}).play() })
	}
}

// deploy holds some jobs while runs end and people ask for more. The model has no cause for which such a
// hold may skip a run, and afterwards expects all that it would have expected without it.
func (w *world) deploy() {
	held := slices.DeleteFunc(slices.Clone(w.names), func(string) bool { return w.IntN(3) == 0 })
	send := func(request run.RequestType) {
		for _, name := range held {
			w.jobs[name].onHold = request == run.RequestHold
			w.request(w.jobs[name], run.Request{Type: request, Hold: "deploy"})
		}
		w.pass(0)
	}
	finish := func(*modelJob) { w.finish() }
	send(run.RequestHold)
	for range 3 {
		pick(w, finish, finish, w.requeue, w.backfill, w.runChain, w.restart)(w.jobs[pick(w, w.names...)])
		w.pass(time.Second)
	}
	send(run.RequestRelease)
}
