package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// WithPauses returns a world in which silence and time prove nothing: machines are paused with their clocks, clocks
// run at other rates, heartbeats expire, and workers are replaced while they are cut off. Of three seeds, one has
// messages, and one has each and locks. Every fourth has slow commits, and every second the usual faults too.
func WithPauses(seed uint64) Config {
	c := []func(uint64) Config{Small, WithMessages, WithHosts}[seed%3](seed)
	c.Pauses, c.SlowCommits = true, seed%4 == 0
	c.Clusters, c.Slots, c.Lead = 1, 16, max(c.Lead, 5*time.Second)
	c.Span, c.Clocks = 3*time.Minute, 0
	if seed%2 == 0 {
		c.FaultEvery = 0
	}
	return c
}

// beginPauses adds a job of which each worker always has staged runs, and begins the faults.
func (w *world) beginPauses() {
	const name = "billing"
	billing := job.Job{
		Name: name, Cluster: w.clusters()[0], Schedule: "*/2 * * * * *", Seconds: true, OnLost: job.LostFail,
		Action: job.Action{Command: []string{"true"}},
	}
	w.users.jobs[name] = billing.WithDefaults()
	w.users.apply(name)
	// Locks do depend on the rates of clocks.
	if !w.cfg.Hosts && w.coin() {
		k := w.workers[0]
		k.rate = 0.5 + w.rng.Float64()
		w.trace("fault", "", "", "the monotonic clock of %s runs at %.2f", k.name, k.rate)
		w.recordFault("rate", w.end())
	}
	w.after(15*time.Second+w.upTo(10*time.Second), w.nextPause)
}

func (w *world) nextPause() {
	if w.now >= w.cfg.Span-10*time.Second {
		return
	}
	i := w.rng.IntN(len(w.workers))
	switch k, kind := w.workers[i], w.rng.IntN(6); {
	case !k.alive || !k.began || k.draining || k.frozen > w.now:
	case kind == 0:
		w.expireAnnouncement(k)
	case kind == 1:
		w.replace(i)
	default:
		w.pauseMachine(k)
	}
	w.after(10*time.Second+w.upTo(30*time.Second), w.nextPause)
}

// pause stops a worker and its monotonic clock, as a hypervisor does for a snapshot.
func (k *worker) pause(long time.Duration) {
	k.w.freeze(k.node, long)
	k.w.trace("fault", "", "", "the monotonic clock of %s stops", k.name)
	k.born += long
	k.pauses = append(k.pauses, run.Range{From: k.w.real(k.w.now), To: k.w.real(k.w.now + long)})
}

// A correction ends the lag of a wall clock.
type correction struct {
	at time.Time
	by time.Duration
}

// driftSince returns how far the monotonic clock of k has strayed since a time. A wall clock that has lagged
// since then because of an earlier pause counts too.
func (k *worker) driftSince(since time.Time) time.Duration {
	var drift time.Duration
	for _, p := range k.pauses {
		if p.To.After(since) {
			drift += p.To.Sub(p.From)
		}
	}
	for _, c := range k.corrections {
		if c.at.After(since) {
			drift += c.by
		}
	}
	if k.rate != 0 {
		drift += time.Duration(float64(k.w.real(k.w.now).Sub(since)) * (k.rate - 1)).Abs()
	}
	return drift + k.wallLag
}

// justPausedFor returns the length of a pause of k that has ended within the last second, or zero.
func (k *worker) justPausedFor() time.Duration {
	for _, p := range k.pauses {
		if k.w.real(k.w.now).Sub(p.To) < time.Second {
			return p.To.Sub(p.From)
		}
	}
	return 0
}

// pauseMachine pauses a worker for a random time. Its wall clock may stop
// too, until NTP corrects it. Afterwards it may be unable to read control.
func (w *world) pauseMachine(k *worker) {
	long := []time.Duration{2 * time.Second, 6 * time.Second, 10 * time.Second, 35 * time.Second}[w.rng.IntN(4)]
	long += w.upTo(long / 2)
	k.pause(long)
	if w.coin() {
		w.trace("fault", "", "", "the wall clock of %s stops", k.name)
		k.wallLag += long
		w.after(long+w.upTo(30*time.Second), func() {
			k.wallLag -= long
			k.corrections = append(k.corrections, correction{at: w.real(w.now), by: long})
		})
	}
	if w.coin() {
		deaf := long + w.upTo(30*time.Second)
		k.deaf = w.now + deaf
		w.trace("fault", "", "", "%s hears no control for %s", k.name, deaf)
		w.recordFault("deaf", deaf)
	}
}

// expireAnnouncement lets a worker announce its starts only in heartbeats while no scheduler runs. Then its host
// dies, and Kafka deletes the heartbeats.
func (w *world) expireAnnouncement(k *worker) {
	const announces, off = 4 * time.Second, 8 * time.Second
	for _, s := range w.schedulers {
		w.stopNode(s.node, "crash", off)
	}
	k.eventsLost = w.now + announces
	w.after(announces, func() {
		k.mute = w.now + time.Second // its keeper dies too
		w.stopNode(k.node, "crash", off)
	})
	w.after(off-time.Second, func() {
		w.trace("fault", "", "", "all heartbeats expire")
		for i := range w.cfg.Lanes {
			w.partition("members", int32(i)).drop(0)
		}
	})
}

// replace cuts a worker off for good, and starts another under its name. The old host is switched off later, and
// a person cancels the runs whose locks wait for it.
func (w *world) replace(i int) {
	const switchedOffAfter = 45 * time.Second
	old := w.workers[i]
	old.cut = w.now + 24*time.Hour
	next := &worker{
		node: &node{w: w, name: old.name, skew: old.skew}, cluster: old.cluster, labels: old.labels,
		slots: old.slots, retrySlots: old.retrySlots, heavySlots: old.heavySlots,
	}
	w.workers[i] = next
	w.trace("fault", "", "", "%s is cut off and replaced", old.name)
	w.recordFault("replace", switchedOffAfter)
	w.after(w.upTo(3*time.Second), next.start)
	w.after(switchedOffAfter, func() {
		for _, p := range old.running {
			p.over = true
		}
		old.crash()
		w.cancelUnknownHolders(old)
	})
}

// cancelUnknownHolders cancels the runs of a replaced worker as soon as a state shows that they are unknown and hold a lock.
func (w *world) cancelUnknownHolders(old *worker) {
	states := map[string]jobstate.JobState{}
	for shard := range w.cfg.Shards {
		log := w.partition("state", shard)
		log.between(0, log.stable(), true, func(r *record) { states[r.key], _ = r.value.(jobstate.JobState) })
	}
	for _, name := range slices.Sorted(maps.Keys(states)) {
		for _, a := range states[name].Active {
			ofOld := a.Holder == old.name && a.Incarnation <= old.incarnation
			if ofOld && a.Permit != nil && !a.Silent.IsZero() {
				w.users.request(run.Request{Type: run.RequestCancel, Job: name, Run: a.ID})
			}
		}
	}
	if w.now < w.end() {
		w.after(15*time.Second, func() { w.cancelUnknownHolders(old) })
	}
}
