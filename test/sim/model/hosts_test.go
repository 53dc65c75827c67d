package model

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// The model of each and of locks, as docs/operating/hosts.md describes them. There is one lock. A run that has
// begun has a part for each host, or else one part without a host.

const lockName, flakyHost = "db", "w3"

func allHosts() []string { return []string{"w1", "w2", flakyHost} }

type part struct {
	of      *modelRun
	host    string
	id      run.ID
	fence   int64
	due     time.Time
	started time.Time
	attempt int
	// running says that it is on its host, and ticket since when it has waited for the lock.
	running bool
	ticket  time.Time
	// waited says that it was not ended on its arrival.
	waited bool
}

// hostModel has the unfinished parts of all jobs.
type hostModel struct {
	parts   []*part
	permits int
	// downSince is the day on which flakyHost went down, or 0.
	downSince int
}

func (m *hostModel) count(fits func(*part) bool) int {
	return len(slices.DeleteFunc(slices.Clone(m.parts), func(p *part) bool { return !fits(p) }))
}

func (m *hostModel) down(p *part) bool { return p.host == flakyHost && m.downSince > 0 }

func (p *part) inProgress() bool { return p.running || !p.ticket.IsZero() }

// obstacle says what keeps a part from starting now, or "".
func (w *world) obstacle(p *part) string {
	def := &p.of.job.def
	sibling := func(o *part) bool { return o != p && p.host != "" && o.of.job == p.of.job && o.inProgress() }
	holds := func(o *part) bool { return o.running && o.of.job.def.Lock != "" }
	switch {
	case w.down(p):
		return "its host is down"
	case def.StopOnFailure && p.of.ends[run.StateDead] > 0 && p.attempt == 1:
		return "another host has failed"
	case p.attempt == 1 && w.held(p.of) != "":
		return w.held(p.of)
	case w.full(p.of, p.host):
		return "its host is busy"
	case def.MaxParallel > 0 && w.count(sibling) >= def.MaxParallel:
		return "max_parallel is reached"
	case def.Lock != "" && w.count(holds)+w.count(func(o *part) bool { return !o.ticket.IsZero() && o.ticket.Before(p.ticket) }) >= w.permits:
		return "the lock is taken, or others came first"
	}
	return ""
}

// hostsResult returns the one result of a run whose parts have all ended. A part that was missed counts as skipped.
func (r *modelRun) hostsResult(cancelled bool) run.State {
	switch {
	case cancelled:
		return run.StateCancelled
	// docs/reference/hosts.md: "A requeue or a repair must succeed on all hosts that it repeats".
	case r.ends[run.StateDead] > 0, r.hosts != nil && r.ends[run.StateSucceeded] > 0 && r.ends[run.StateSkipped] > 0:
		return run.StateDead
	case r.ends[run.StateCancelled] > 0:
		return run.StateCancelled
	// docs/jobs/timers.md: "A run that fails or cannot start becomes a dead letter".
	case r.ends[run.StateSucceeded] == 0 && r.timer: // no later due time makes up for it
		return run.StateDead
	case r.ends[run.StateSucceeded] == 0:
		return run.StateSkipped
	}
	return run.StateSucceeded
}

// drawHosts may give a job each, the lock, and a retry.
func (w *world) drawHosts(d *job.Job) {
	if w.IntN(2) == 0 {
		d.Each, d.Outputs, d.Timeout, d.MaxParallel = job.EachWorker, nil, time.Hour, w.IntN(3)
		d.StopOnFailure, d.Retries = d.MaxParallel > 0 && w.IntN(2) == 0, w.IntN(2)
	}
	if w.IntN(2) == 0 {
		d.Lock, d.LockPermits, d.Retries = lockName, w.permits, w.IntN(2)
	}
}

func (w *world) heartbeats() (in shard.Heartbeats) {
	for i, name := range allHosts() {
		slots := member.Slots{Free: 10_000, Partitions: []int32{int32(i)}}
		if name != flakyHost || w.downSince == 0 {
			in.Workers = append(in.Workers, member.Member{Status: member.StatusLive, Heartbeat: member.Heartbeat{
				ID: name, Incarnation: 1, Role: member.RoleWorker, Cluster: topic.DefaultCluster, Reads: job.NewestVersion, Runs: slots, Retries: slots,
			}})
		}
	}
	return in
}

// toggleHost brings flakyHost back, or takes it down if it is idle. A busy one is only silent for a while.
func (w *world) toggleHost() {
	switch {
	case w.downSince > 0:
		w.downSince = 0
	case w.count(func(p *part) bool { return p.host == flakyHost }) == 0:
		w.downSince = w.today
	default:
		w.silenceHost()
	}
	w.sendHeartbeats()
}

// silenceHost cuts flakyHost off for some minutes, if all its parts run and are well within their timeout. They keep their
// places and permits, so the model does not change.
func (w *world) silenceHost() {
	if w.count(func(p *part) bool {
		return p.host == flakyHost && (!p.running || w.now.Sub(p.started) > 50*time.Minute)
	}) > 0 {
		return
	}
	w.downSince = w.today
	for range 3 {
		w.sendHeartbeats()
		w.pass(time.Minute)
	}
	w.downSince = 0
}

func (w *world) sendHeartbeats() {
	w.say("HOST down since %d", w.downSince)
	for _, o := range w.owners {
		o.inbox = append(o.inbox, w.heartbeats())
	}
}

func (w *world) reportPart(p *part, what run.EventType, outcome *run.Outcome) {
	name := p.of.job.def.Name
	w.ownerOf(name).append(run.Event{Type: what, Job: name, Run: p.id, Due: p.due, Fence: p.fence, Attempt: p.attempt, By: cmp.Or(p.host, "w1"), Incarnation: 1, At: w.now, Outcome: outcome})
	if p.running = outcome == nil; outcome != nil && outcome.State == run.StateSucceeded {
		w.endPart(p, run.StateSucceeded)
	}
}

func (w *world) endPart(p *part, state run.State) {
	w.parts = slices.DeleteFunc(w.parts, func(o *part) bool { return o == p })
	p.of.ends[state]++
	if res := p.of.job.results[p.of.due]; state == run.StateSucceeded && res != nil && res.state == run.ResultFailed {
		res.mendedInPart = p.host != ""
	}
}

// beginParts gives a run that begins its parts.
func (w *world) beginParts(r *modelRun, ev *run.Event) {
	r.ends = map[run.State]int{}
	if r.job.def.Each == "" {
		w.parts = append(w.parts, &part{of: r, id: r.id, attempt: 1})
		return
	}
	hosts := allHosts()
	if r.hosts != nil {
		hosts = r.hosts
	}
	w.must(slices.Equal(ev.Hosts, hosts), r, "it runs on %v", ev.Hosts)
	for _, host := range ev.Hosts {
		w.parts = append(w.parts, &part{of: r, host: host, id: run.ChildID(r.id, host), attempt: 1})
	}
}

// judgePart judges an event about a part. It returns false if the event is about a whole run.
func (w *world) judgePart(ev *run.Event, inputs map[string]string) bool {
	i := slices.IndexFunc(w.parts, func(p *part) bool { return p.id == ev.Run })
	if i < 0 {
		return false
	}
	p := w.parts[i]
	r := p.of
	p.waited = p.waited || ev.Type != run.EventEnded
	switch {
	case ev.Type == run.EventDeferred && run.BareReason(ev.Reason) == run.ReasonLock:
		p.ticket = w.now
	case ev.Type == run.EventDeferred:
		p.ticket = time.Time{}
	case ev.Type == run.EventEnqueued:
		w.must(w.obstacle(p) == "", r, "it starts on %q, but %s", p.host, w.obstacle(p))
		w.must(p.attempt > 1 || !w.tooLate(r), r, "it starts after its deadline")
		w.must(!w.overtakes(p), r, "it starts on %q before a run that is no backfill", p.host)
		w.judgeInputs(r, inputs)
		p.due, p.started, p.fence, p.ticket = ev.Due, w.now, ev.Fence, time.Time{}
		w.reportPart(p, run.EventStarting, nil)
	case ev.Type == run.EventLost:
		w.must(false, r, "it is lost on %q", p.host)
	case ev.Type == run.EventRetrying:
		p.attempt++
	case ev.Type == run.EventRecalling:
		w.reportPart(p, run.EventFinished, &run.Outcome{State: run.StateCancelled})
	case ev.Type == run.EventEnded && p.host == "":
		w.endPart(p, ev.State)
		return false
	case ev.Type == run.EventEnded:
		w.judgeChildEnd(p, ev)
	}
	return true
}

func (w *world) judgeChildEnd(p *part, ev *run.Event) {
	r, def := p.of, &p.of.job.def
	rivals := w.count(func(o *part) bool { return slices.Contains(r.rivals(), o.of) && o.host == p.host })
	busy, late := rivals > 0, w.tooLate(r) && (ev.Reason == run.ReasonStartDeadline || run.Reason(ev.Reason).AwaitsTurn())
	// docs/reference/hosts.md: "the others were down, busy, too late or dropped by an edit".
	missed := late || run.Reason(ev.Reason).AwaitsTurn() && w.waitedAWeek(r) || ev.Reason == run.ReasonHostDown && w.down(p) ||
		ev.Reason == run.ReasonOverlap && def.Overlap == job.OverlapSkip && busy ||
		ev.Reason == run.ReasonQueueFull && def.MaxUnfinished > 0 && r.alike() >= def.MaxUnfinished
	w.must(missed || map[string]bool{
		run.ReasonAttemptsUsed: p.attempt == def.Retries+1,
		run.ReasonStopped:      def.StopOnFailure && r.ends[run.StateDead] > 0,
		run.ReasonReplaced:     def.Overlap == job.OverlapReplace && busy,
		run.ReasonPaused:       r.job.paused && r.isDueTime(),
		run.ReasonCancelled:    w.cancelled[string(r.id)],
	}[ev.Reason], r, "it ends on %s as %s without cause", p.host, ev.Reason)
	switch {
	case ev.State == run.StateDead:
		w.endPart(p, run.StateDead)
	case missed || w.down(p), ev.Reason == run.ReasonReplaced && !p.waited && ev.State == run.StateSkipped:
		w.endPart(p, run.StateSkipped)
	default:
		w.endPart(p, run.StateCancelled)
	}
}

// waitedAWeek reports whether r may have reached the limit of its wait for a lock or for its turn.
//
// docs/reference/admission.md: "a lock, or its turn with each | 7 days".
func (w *world) waitedAWeek(r *modelRun) bool {
	dueAWeekAgo := r.caughtUp && w.today-r.due >= 7
	return dueAWeekAgo || w.now.Sub(r.since) >= 7*24*time.Hour
}

// judgeParentEnd requires that a run on each host has the result of its parts.
func (w *world) judgeParentEnd(r *modelRun, ev *run.Event) {
	want := r.hostsResult(w.cancelled[string(r.id)])
	w.must(w.count(func(p *part) bool { return p.of == r }) == 0, r, "it ends before all its hosts")
	w.must(ev.State == want, r, "it ends %s, but in the model %s", ev.State, want)
	state := map[run.State]run.Result{run.StateSucceeded: run.ResultSucceeded, run.StateDead: run.ResultFailed}[want]
	r.end(result{state: cmp.Or(state, run.ResultSkipped), cause: run.BareReason(ev.Reason)})
}

// judgeParts requires that no part waits without cause, and that no run outlasts its parts.
func (w *world) judgeParts() {
	for _, p := range w.parts {
		w.must(p.running || w.obstacle(p) != "", p.of, "it could start on %q", p.host)
	}
	for _, j := range w.jobs {
		for _, r := range j.runs {
			w.must(!r.running || w.count(func(p *part) bool { return p.of == r }) > 0, r, "it has not ended with its last host")
		}
	}
}
