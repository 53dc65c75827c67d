package spec_test

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// ownerInput is a membership snapshot, with the facts about the run after the events up to then.
type ownerInput struct {
	lanes lanes
	// lanesBeforeRecall says that the lanes were read before this owner knew the recall to be committed.
	lanesBeforeRecall bool
	fence             int64
	dispatch          dispatched
}

// lanes is what an owner has read of the workers' heartbeats. Lane 1 says that all of them are silent.
type lanes struct {
	heartbeats [2]heartbeat
	// silence is how many heartbeats of the scheduler lane 0 has after those. It may have stalled, and dropped others.
	silence [2]int
	expired bool
}

// ownerOutput is a verdict that waits for its commit.
type ownerOutput struct {
	do      dispatch.Action
	started bool
}

// owner is a real dispatch.Tracker whose timeouts have always passed by its next snapshot.
type owner struct {
	rules   rules
	tracker *dispatch.Tracker
	mono    time.Duration
}

func newOwner(r rules) func(ownerInput) ownerOutput {
	o := &owner{rules: r, tracker: dispatch.NewTracker()}
	return o.take
}

// take repeats a snapshot until there is a verdict, because some verdicts need several in a row.
func (o *owner) take(in ownerInput) ownerOutput {
	committed := o.mono + time.Second
	o.mono += time.Minute
	s := dispatch.Snapshot{Workers: member.Workers{}, Asked: o.mono, LanesRead: o.mono, Committed: committed}
	if in.lanesBeforeRecall && !o.rules.staleLanes {
		s.LanesRead = 0
	}
	s.Search = &dispatch.Search{Asked: s.LanesRead, Found: member.Workers{"w0": nil, "w1": nil}}
	for i, name := range []string{"w0", "w1"} {
		if !in.lanes.expired || o.rules.missingIsUnstarted {
			s.Workers[name] = o.silentWorker(name, in.lanes.heartbeats[i], in.lanes.silence[i])
		}
	}

	var v dispatch.Verdict
	for range member.WorkerSilent {
		o.tracker.Observe(s)
		v = o.tracker.Judge(in.run(), due())
		if v != (dispatch.Verdict{}) {
			break
		}
	}
	return ownerOutput{do: v.Do, started: v.Started}
}

// silentWorker returns what a real member.View makes of the lanes.
func (o *owner) silentWorker(name string, b heartbeat, silence int) *member.Member {
	if o.rules.noOwnerGaps {
		silence = member.WorkerSilent
	}
	last := member.Heartbeat{ID: name, Role: member.RoleWorker, Incarnation: 1, Seq: max(b.seq, 1), Lanes: 2}
	if b.announced > 0 {
		last.Claims.Announced = run.Rows([]int64{b.announced})
	}
	var view member.View
	for lane, n := range []int{silence, member.WorkerSilent} {
		view.ObserveAt(int32(lane), last, time.Second)
		for i := range n {
			view.ObserveAt(int32(lane), schedulerHeartbeat(i), o.mono)
		}
	}
	m, _ := view.Find(name)
	return new(m.Confirmed(member.Reader{Now: o.mono, LastEcho: []time.Duration{o.mono, o.mono}}))
}

func schedulerHeartbeat(i int) member.Heartbeat {
	at := due().Add(time.Duration(i) * member.SchedulerEvery)
	return member.Heartbeat{ID: "scheduler", Role: member.RoleScheduler, Incarnation: 1, Seq: int64(i + 1), Lanes: 2, At: at}
}

func (in ownerInput) run() dispatch.Run {
	d := in.dispatch
	r := dispatch.Run{Key: run.Key{ID: theRun, Fence: in.fence}, Phase: phase.Dispatched, NotBefore: due()}
	if d.number > 0 {
		r.Phase = phase.Claimed
		r.Holder = dispatch.Holder{Worker: []string{"w0", "w1"}[d.holder], Incarnation: 1, Heartbeat: d.heartbeat, Claim: d.number}
	}
	if d.recalled {
		r.Recall = dispatch.RecallCommitted
	}
	return r
}
