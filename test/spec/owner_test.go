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

// lanes is what an owner has read of the workers' heartbeats. It takes all of them for silent.
type lanes struct {
	heartbeats [2]heartbeat
	expired    bool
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
			s.Workers[name] = silentWorker(name, in.lanes.heartbeats[i])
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

func silentWorker(name string, b heartbeat) *member.Member {
	m := &member.Member{Status: member.StatusSilent, Heartbeat: member.Heartbeat{ID: name, Incarnation: 1, Seq: b.seq}}
	if b.announced > 0 {
		m.Claims.Announced = run.Rows([]int64{b.announced})
	}
	return m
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
