package running

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// daemonGrace is the time between SIGTERM and SIGKILL for the daemons of a job that has too many.
const daemonGrace = 10 * time.Second

// countDaemons is called when an attempt has ended. It notes the daemons that it has left, or stops them if the job
// has too many. A failure names those of earlier runs, because they may hold a lock or a port that the command needs.
//
// The limit applies after the run, so that a job which replaces its daemons never reaches it.
func (u *Runner) countDaemons(r *run.Run, o *run.Outcome) {
	if o.State == run.StateFailed || o.State == run.StateTimedOut {
		o.Remarks.EarlierDaemons = u.cfg.Daemons.Names(r.Job)
	}
	var daemons []keeper.Daemon
	for _, p := range o.Processes {
		daemons = append(daemons, keeper.Daemon(p))
	}
	o.Processes = nil
	if len(daemons) == 0 {
		return
	}
	mayLive := u.cfg.Daemons.Add(r, daemons)
	if !mayLive {
		keeper.Stop(daemons, daemonGrace)
		o.Remarks.StoppedDaemons, o.Daemons = o.Daemons, ""
	}
}
