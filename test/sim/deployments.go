package sim

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// WithDeployments returns a world on one machine in which jobs are held for minutes, names are reused while
// their runs go on, the scheduler restarts, and the clock jumps for some seconds. check.JudgeDeployments judges it.
func WithDeployments(seed uint64) Config {
	c := Small(seed)
	c.Deployments, c.Jobs, c.FaultEvery, c.ChangeEvery, c.Clocks = true, 0, 0, 0, 0
	c.Schedulers, c.Workers, c.Partitions, c.Clusters, c.Shards, c.Slots, c.Lanes, c.Survivors = 1, 3, 3, 1, 2, 16, 1, 0
	c.Span, c.Settle = 12*time.Minute, 2*time.Minute
	c.CleanEvery = time.Hour // a deletion that is compacted away before a scheduler reads it counts as an edit
	return c
}

// reusedName is the name that one job after another has.
const reusedName = "reused"

func (w *world) beginDeployments() {
	define := func(name string, every, takes time.Duration, change func(*job.Job)) {
		j := w.deployedJob(name, every)
		change(&j)
		w.users.jobs[name], w.users.lengths[name] = j.WithDefaults(), takes
		w.after(10*time.Second, func() { w.users.apply(name) })
		w.after(20*time.Second+w.upTo(time.Minute), func() { w.deploy(name) })
	}
	define("rolling", time.Minute, 15*time.Second, func(j *job.Job) {
		j.Each, j.MaxParallel, j.Timeout, j.Retries = job.EachWorker, 1, time.Minute, 2
		j.Overlap, j.StartDeadline = pick(w, job.OverlapSkip, job.OverlapQueue, job.OverlapReplace), pick(w, 0, 50*time.Second)
	})
	define("replacing", 3*time.Minute, 20*time.Minute, func(j *job.Job) { j.Overlap, j.CatchUp.Window = job.OverlapReplace, time.Hour })
	define("meter", time.Second, 0, func(j *job.Job) {
		j.Overlap, j.CatchUp = job.OverlapQueue, job.CatchUp{Policy: job.CatchUpAll, Window: time.Hour}
	})
	define("watched", 2*time.Minute, 0, func(j *job.Job) {
		j.Notify = []job.Notify{{When: []job.When{job.WhenLate}, To: []string{"pager"}, LateAfter: 30 * time.Second}}
	})
	w.after(10*time.Second, w.reuseName)
	w.after(time.Minute+w.upTo(time.Minute), w.disturbDeployments)
}

func (w *world) deployedJob(name string, every time.Duration) job.Job {
	j := job.Default()
	j.Name, j.Cluster, j.Command, j.Schedule = name, w.clusters()[0], []string{"true"}, "@every "+every.String()
	j.CatchUp = job.CatchUp{Policy: job.CatchUpLast, Window: 20 * time.Second}
	j.RetryBackoff = job.Backoff{Initial: time.Second, Factor: 1, Max: time.Second}
	return j
}

// deploy holds a job for up to three minutes, and schedules its next hold, which may overlap.
func (w *world) deploy(name string) {
	lasts := 5*time.Second + w.upTo(3*time.Minute)
	if w.now+lasts >= w.cfg.Span {
		return
	}
	w.users.holdFor(name, lasts)
	w.after(lasts/2+w.upTo(3*time.Minute), func() { w.deploy(name) })
}

// reuseName applies a job with a command of its own, and deletes it for a moment while its runs go on.
func (w *world) reuseName() {
	j := w.deployedJob(reusedName, 10*time.Second)
	j.Command, j.Retries = []string{"true", fmt.Sprint(w.serial())}, pick(w, 0, 2)
	j.Overlap = pick(w, job.OverlapAllow, job.OverlapSkip, job.OverlapReplace)
	j.Notify = []job.Notify{{When: []job.When{job.WhenFailed, job.WhenSucceeded}, To: []string{"chat"}}}
	w.users.jobs[reusedName], w.users.lengths[reusedName] = j.WithDefaults(), 30*time.Second
	w.users.apply(reusedName)
	if w.now+time.Minute >= w.cfg.Span {
		return
	}
	w.after(15*time.Second+w.upTo(30*time.Second), func() {
		w.users.write(reusedName, nil, record{key: reusedName})
		w.trace("users", reusedName, "", "delete")
		w.after(w.upTo(3*time.Second), w.reuseName)
	})
}

// disturbDeployments restarts the scheduler, or sets the clock of all processes for less than a jump must last.
func (w *world) disturbDeployments() {
	if w.now+time.Minute >= w.cfg.Span {
		return
	}
	w.after(time.Minute+w.upTo(3*time.Minute), w.disturbDeployments)
	if w.chance(0.3) {
		w.stopNode(w.schedulers[0].node, pick(w, "crash", "restart"), 3*time.Second)
		w.recordFault("restart", 3*time.Second)
		return
	}
	nodes, lasts := w.nodes(), 3*time.Second+w.upTo(20*time.Second)
	set := func(skew time.Duration) {
		for _, n := range nodes {
			n.skew = skew
		}
		w.trace("fault", "", "", "all clocks are off by %s", skew)
		w.rereadClocks(nodes...)
	}
	w.recordFault("clock", lasts)
	set(pick(w, 8*time.Hour, 8*time.Hour, -3*time.Hour))
	w.after(lasts, func() { set(0) })
}
