package sim

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/claim/slots"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// The commands of the jobs with this prefix hang until hangEnds, as if their database did not answer.
const (
	hungPrefix = "hung-"
	hangEnds   = 5 * time.Minute
)

// WithHangs returns a world with default settings in which some jobs hang together, up to nearly as many as a
// worker has spare slots.
func WithHangs(seed uint64) Config {
	counts := []int{1, 2, 3, 5, 10, 30, slots.MaxSpare - 1}
	c := WithOverload(seed)
	c.Overload = &Overload{Defaults: true, NoReserve: true, Hung: counts[rand.New(rand.NewPCG(seed, 0x68616e67)).IntN(len(counts))]}
	return c
}

// The commands of the jobs with this prefix always take waitingTakes, without using a CPU.
const (
	waitingPrefix = "waits-"
	waitingTakes  = 25 * time.Second
)

// WithWaits returns a world with default settings in which healthy jobs ask for twice the slots.
func WithWaits(seed uint64) Config {
	c := WithOverload(seed)
	c.Overload = &Overload{Defaults: true, NoReserve: true, Waiting: true}
	return c
}

// defineWaiting defines n jobs that are due within a few seconds of each other, in the second and third minute.
func (w *world) defineWaiting(n int, define func(job.Job, time.Duration)) {
	for i := range n {
		define(job.Job{Name: fmt.Sprint(waitingPrefix, i), Schedule: fmt.Sprint(pick(w, 0, 0, 1, 5, 15), " 1-2 12 * * *")}, 0)
	}
}

func isHung(name string) bool { return strings.HasPrefix(name, hungPrefix) }

// defineHung defines n jobs that succeed once, and begin to hang in the second minute,
// each in one of several ways.
func (w *world) defineHung(n int, define func(job.Job, time.Duration)) {
	const longestPeriod = 30
	period := min(2*n, longestPeriod)
	for i := range n {
		var seconds []string
		for s := int(w.upTo(time.Minute).Seconds()) % period; s < 60; s += period {
			seconds = append(seconds, strconv.Itoa(s))
		}
		j := job.Job{Name: fmt.Sprint(hungPrefix, i), Schedule: strings.Join(seconds, ",") + " 1-2 12 * * *"}
		switch pick(w, "plain", "plain", "max_parallel", "skip", "retry", "retry", "heavy") {
		case "max_parallel":
			j.MaxParallel = 10
		case "skip":
			j.Overlap = job.OverlapSkip
		case "retry":
			j.Retries = 1
		case "heavy":
			if i == 0 { // heavy runs only get a spare slot if one job has all of theirs
				j.Class = job.ClassHeavy
			}
		}
		define(j, 0)
		w.after(15*time.Second, func() { w.users.request(run.Request{Type: run.RequestRun, Job: j.Name}) })
	}
}

// hungBehaviour is behaviour for a job that hangs. If it has retries, its first attempts fail at once instead.
func (w *world) hungBehaviour(r *run.Run) (time.Duration, int) {
	const short = 50 * time.Millisecond
	if r.Due.Before(w.real(time.Minute)) {
		return short, 0
	}
	if r.Attempt <= w.users.jobs[r.Job].Retries {
		return short, 1
	}
	return max(hangEnds-w.now, 0) + short, 0
}

// hang returns what the judge must know of the jobs that hang.
func (w *world) hang(o *Overload) *check.Hang {
	// Each wave of hung runs must become stuck before the next gets its slots, of which there are at least two. The hung
	// jobs may all be first in line.
	const measuring = 5 * time.Second
	waves := 1 + o.Hung/2
	return &check.Hang{Hangs: isHung, Until: w.real(hangEnds), Stuck: time.Duration(waves)*slots.OldAfter + measuring, Burst: slots.BurstWaits}
}

// measureCPUs tells the state after a second what the commands have asked of the worker's two CPUs.
func (k *worker) measureCPUs() {
	o := k.w.cfg.Overload
	if o == nil {
		return
	}
	from := k.mono()
	k.after(time.Second, func() {
		use := claim.CPUUse{From: from, Available: 2}
		if o.Computes {
			use.Used, use.Computing = float64(len(k.running)), len(k.running)
		}
		k.step(use)
	})
}
