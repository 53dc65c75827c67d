package shard_test

import (
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// report reports about the latest dispatch of the run, unless fence names
// another, as worker w1 in its first life.
func (p *player) report() {
	r, ok := p.queue[p.runID(p.subject())]
	require.True(p.t, ok, "%s was never enqueued", p.subject())
	ev := run.Event{
		Type: map[string]run.EventType{
			"claim": run.EventClaimed, "start": run.EventStarting, "finish": run.EventFinished,
			"return": run.EventReturned, "drop": run.EventDropped,
		}[p.d.Cmd],
		Job: r.Job, Run: r.ID, Cluster: r.Cluster, Due: r.Due, Attempt: r.Attempt, Fence: r.Fence,
		At: p.now, By: p.arg("by", "w1"), Incarnation: 1, Reason: p.arg("reason", ""),
	}
	if r.Host != "" {
		ev.By = p.arg("by", r.Host)
	}
	if p.d.HasArg("fence") {
		var n int64
		p.d.ScanArgs(p.t, "fence", &n)
		ev.Fence = firstFence() + n
	}
	p.d.MaybeScanArgs(p.t, "beat", &ev.Heartbeat)
	p.d.MaybeScanArgs(p.t, "life", &ev.Incarnation)
	p.d.MaybeScanArgs(p.t, "number", &ev.Claim)
	ev.Confirm, ev.Adopts = p.d.HasArg("confirm"), p.d.HasArg("adopts")
	if ev.Type == run.EventFinished && !p.d.HasArg("mute") {
		ev.Outcome = p.outcome()
	}
	if ev.Outcome != nil {
		ev.Outcome.Outputs = p.outputs()
	}
	if st, _ := p.core.State(r.Job); ev.Type != run.EventClaimed && !p.d.HasArg("unclaimed") {
		queued := slices.ContainsFunc(st.Active, func(a jobstate.Active) bool {
			return a.ID == r.ID && a.Fence == ev.Fence && a.Phase == phase.Dispatched
		})
		if queued {
			claim := ev
			claim.Type, claim.Outcome, claim.Reason = run.EventClaimed, nil, ""
			p.tell(claim)
		}
	}
	p.tell(ev)
	p.settle()
}

func (p *player) refuse() {
	r, ok := p.queue[p.runID(p.subject())]
	require.True(p.t, ok, "%s was never enqueued", p.subject())
	if p.d.HasArg("fence") {
		r.Fence = firstFence() + int64(p.number("fence"))
	}
	p.step(shard.Refused{Run: r, Reason: p.arg("reason", "")})
	p.settle()
}

func (p *player) tell(ev run.Event) {
	p.log = append(p.log, run.Logged{Event: ev, Offset: int64(len(p.log))})
	p.step(shard.Reported(p.log[len(p.log)-1]))
}
