package shard_test

import (
	"github.com/belfry-cron/belfry/internal/core/run"
)

// hold completes a request to pause, skip, mute or drain.
func (p *player) hold(req *run.Request) {
	if p.d.HasArg("hold") {
		req.Hold = p.arg("hold", "")
		req.Type = map[run.RequestType]run.RequestType{run.RequestPause: run.RequestHold, run.RequestResume: run.RequestRelease}[req.Type]
	}
	if p.d.HasArg("until") {
		req.Until = p.clock(p.arg("until", ""))
	}
	if p.d.HasArg("due") {
		req.Due = p.clock(p.arg("due", ""))
	}
	if req.Type == run.RequestDrain {
		req.Job, req.Cluster, req.Undo = run.WorkerKey(req.Job), p.arg("cluster", "cluster-a"), p.d.HasArg("undo")
	}
}
