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
