package waits

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// waitingFor returns a wait of a kind, with the text "waiting for " and what.
func waitingFor(kind run.WaitKind, what string) *Wait {
	return &Wait{For: kind, Text: "waiting for " + what}
}

// Situation is what explains the waits of runs besides their own events. Its functions are only
// called for runs whose start time has passed. They may be called often, so they should cache.
type Situation struct {
	Now time.Time
	// Members returns the schedulers and workers.
	Members func() []member.Listed
	// Running returns the started runs that the reader may see, in the order of OldestFirst.
	Running func() []ledger.Run
	// Job returns the definition of a job, or nil.
	Job func(name string) *job.Job
	// Locks returns the locks that are held, as the reader may see them.
	Locks func() []states.Lock
}

const (
	// startGrace is how long after its start time a run still counts as about to start.
	startGrace = 5 * time.Second
	// namedInWait is how many jobs or workers a Wait names.
	namedInWait = 3
)

// WaitOf returns what r waits for, such as its due time, a dependency, a lock or a slot. It returns nil if, and only if, r
// is known to be running or has ended, or its attempt has. A run on several hosts is only running while one of them runs it.
func (s *Situation) WaitOf(r *ledger.Run) *Wait {
	if r.IsParent() && r.State == run.StateStarted {
		return s.forHosts(r)
	}
	if r.State == run.StateStarted {
		return s.AllUnknown([]ledger.Run{*r}, r.Job)
	}
	if phase := RunPhase(r, s.Now); phase != PhaseScheduled && phase != PhaseWaiting {
		return nil
	}
	if run.BareReason(r.Reason) == run.ReasonLock {
		return s.forLock(r)
	}
	dueWithoutWorker := r.State == run.StateWaiting && r.Reason == run.ReasonNoWorker && !r.NotBefore.After(s.Now)
	if dueWithoutWorker {
		return waitForReason(run.Reason(member.WhyNoWorker(s.live(member.RoleWorker, r.Cluster))), "")
	}
	if w := inShard(r); w != nil {
		return w
	}
	if r.NotBefore.After(s.Now) || r.State == run.StateWaiting && s.Now.Sub(r.NotBefore) < startGrace {
		return untilStart(r)
	}
	back := lastSetback(r)
	switch last, _ := r.Last(); {
	case (r.State == run.StateWaiting || back != nil) && len(s.live(member.RoleScheduler, "")) == 0:
		return waitingFor(run.WaitScheduler, "a scheduler: none is running")
	case health.MayBeParked(r):
		return waitingFor(run.WaitEarlierRun, "its turn among the retries of the job")
	case r.State == run.StateWaiting:
		return waitingFor(run.WaitScheduler, "its scheduler to dispatch it")
	case r.State == run.StateClaimed:
		return s.onWorker(r, last.Worker)
	}
	return s.onQueue(r, back)
}

// AllUnknown returns a wait that says "result unknown" if all started runs of the named job among the runs are bound to
// hosts that have fallen silent. Otherwise it returns nil. Nobody can tell whether such commands are still running.
func (s *Situation) AllUnknown(runs []ledger.Run, name string) *Wait {
	var silent []string
	for i := range runs {
		r := &runs[i]
		if r.Job != name || r.State != run.StateStarted {
			continue
		}
		last, _ := r.Last()
		if last.Worker == "" { // a parent
			continue
		}
		isLive := func(m member.Listed) bool { return m.ID == last.Worker && m.Status == member.StatusLive }
		if !s.belongsToHost(r) {
			return nil
		}
		switch live := slices.IndexFunc(s.Members(), isLive); {
		case live < 0:
			silent = append(silent, last.Worker)
		case s.replacesHolder(&s.Members()[live].Heartbeat, r):
			silent = append(silent, last.Worker+" (replaced)")
		default:
			return nil
		}
	}
	if len(silent) == 0 {
		return nil
	}
	slices.Sort(silent)
	return ForSilentHosts(slices.Compact(silent)...)
}

// replacesHolder reports whether r holds a lock, and its worker's name now belongs to a process w that began after r
// started. The old process may still run the command, so the result of r stays unknown.
func (s *Situation) replacesHolder(w *member.Heartbeat, r *ledger.Run) bool {
	last, _ := r.Last()
	if last.StartedAt.IsZero() || !last.StartedAt.Before(time.Unix(0, w.EndedFrom)) {
		return false
	}
	j := s.Job(r.Job)
	return j != nil && j.Lock != ""
}

// belongsToHost reports whether r must run on one particular host. No other worker takes it over if that host falls silent.
func (s *Situation) belongsToHost(r *ledger.Run) bool {
	if r.IsChild() {
		return true
	}
	j := s.Job(r.Job)
	return j != nil && j.RunsOn[host.Label] != ""
}

// forHosts returns the wait of a run on several hosts, and names those that are
// down. It returns nil if a live host is running its part.
func (s *Situation) forHosts(r *ledger.Run) *Wait {
	running := s.Running()
	listed := slices.ContainsFunc(running, func(other ledger.Run) bool { return other.ID == r.ID }) // the list has a limit
	var children []ledger.Run
	for i := range running {
		if running[i].Parent == r.ID {
			children = append(children, running[i])
		}
	}
	if !listed || len(children) > 0 {
		return s.AllUnknown(children, r.Job)
	}
	w, live := waitingFor(run.WaitHost, "a host to start the run"), s.live(member.RoleWorker, "")
	down := slices.DeleteFunc(slices.Clone(r.Hosts), func(name string) bool {
		return slices.ContainsFunc(live, func(w *member.Heartbeat) bool { return w.ID == name })
	})
	if len(down) > 0 {
		w.Text += ". Hosts that are down: " + ledger.HostList(down)
	}
	return w
}

// OldestWait returns the wait of that unstarted run of a job which is most overdue, so that it explains why the job is
// late. It passes over runs that only wait for their time or for other hosts, and may return nil.
func (s *Situation) OldestWait(runs []ledger.Run) *Wait {
	mostLateFirst := func(a, b ledger.Run) int {
		return cmp.Or(health.StartBy(&a).Compare(health.StartBy(&b)), OldestFirst(a, b))
	}
	for _, r := range slices.SortedFunc(slices.Values(runs), mostLateFirst) {
		if RunPhase(&r, s.Now) != PhaseWaiting {
			continue
		}
		if w := s.WaitOf(&r); w.For != run.WaitTime && w.For != run.WaitOtherHosts {
			return w
		}
	}
	return nil
}

// WaitOfJob returns the one wait that lists show for a job: that its started runs are all on silent
// hosts, or else what its most overdue run or its due timers wait for. It may be nil. started may
// include runs of other jobs, and unstarted other runs of this job.
func (s *Situation) WaitOfJob(name string, started, unstarted []ledger.Run, timers run.Reason) *Wait {
	if unknown := s.AllUnknown(started, name); unknown != nil {
		return unknown
	}
	w := s.OldestWait(unstarted)
	if w == nil || w.For == run.WaitBackoff {
		return cmp.Or(OfTimers(timers), w)
	}
	return w
}

// OldestFirst orders runs by their due time, and then by their job and host.
func OldestFirst(a, b ledger.Run) int {
	return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.Job, b.Job), cmp.Compare(a.Host, b.Host))
}

// inShard returns the wait of a run that its scheduler holds back and has put on no queue, as for a
// dependency, an earlier run or a blackout. It returns nil for other runs.
func inShard(r *ledger.Run) *Wait {
	reason := r.Reason
	if r.State != run.StateWaiting {
		back := lastSetback(r)
		if back == nil || back.Reason != run.ReasonOverlap { // recalled in favour of a requested run
			return nil
		}
		reason = back.Reason
	}
	if r.AwaitsNeeds() {
		return waitingFor(run.WaitNeeds, neededText(r.Job, r.Unmet()))
	}
	if reason == run.ReasonJitter { // untilStart says so while that is true
		return nil
	}
	w := waitForReason(run.Reason(reason), r.Host)
	if job.IsBlackout(reason) {
		w.Until = r.NotBefore
	}
	return w
}

// waitForReason returns the wait that the table of reasons describes for a reason, with the name of
// the host filled in. It returns nil for a reason that is not about waiting.
func waitForReason(reason run.Reason, host string) *Wait {
	info := reason.Info()
	switch {
	case info.Wait == "":
		return nil
	case info.Wait == run.WaitHold:
		return waitingFor(info.Wait, "the end of the hold "+reason.Detail())
	case info.WaitsFor == "":
		return waitingFor(info.Wait, "a worker: "+run.Words(string(reason)))
	}
	return waitingFor(info.Wait, strings.Replace(info.WaitsFor, "HOST", host, 1))
}

// OfTimers returns what the due timers of a job wait for, given the reason in its state, or nil if they do not wait.
func OfTimers(reason run.Reason) *Wait {
	w := waitForReason(reason, "")
	if w == nil {
		return nil
	}
	if strings.Contains(reason.Info().WaitsFor, "HOST") { // no single host holds them up
		w.Text = "waiting: " + run.Words(string(reason))
	}
	w.Text = "a due timer is " + w.Text
	return w
}

// neededText names the unmet dependencies of a run of the named job, to follow "waiting for". If the
// first has failed further up, it names the jobs on the way to that failure.
func neededText(name string, unmet []run.NeedStatus) string {
	if len(unmet) == 0 {
		return "its dependencies"
	}
	if unmet[0].Job == name {
		return ownPast + " to succeed"
	}
	if f := unmet[0].Failure; f != nil {
		return strings.Join(append(slices.Clone(f.Via), f.Job), ", which waits for ") + ", which failed"
	}
	var names []string
	for i := range unmet {
		names = append(names, NeedName(name, unmet[i].Job))
	}
	return run.JobList(names) + ", which it depends on"
}

// lastSetback returns the latest event that has taken the current dispatch of r back, as when a worker
// returned it or was lost, or nil. Its reason explains why the run is still not started.
func lastSetback(r *ledger.Run) *ledger.Note {
	last, _ := r.Last()
	for i, n := range slices.Backward(r.Notes) {
		if n.At.After(last.EnqueuedAt) && n.Reason != "" && slices.Contains([]run.EventType{
			run.EventReturned, run.EventDropped, run.EventRecalling, run.EventWithdrawn, run.EventLost,
		}, n.Type) {
			return &r.Notes[i]
		}
	}
	return nil
}

// untilStart returns the wait of a run whose start time has not come: for its due time,
// its jitter, or the delay before a retry, with the last error.
func untilStart(r *ledger.Run) *Wait {
	w := waitingFor(run.WaitTime, "its due time")
	last, _ := r.Last()
	next := last.Number
	if last.State.Final() {
		next++
	}
	switch {
	case next > 1:
		w = waitingFor(run.WaitBackoff, fmt.Sprintf("the delay before attempt %d", next))
		for _, a := range r.Attempts {
			if a.Number == next-1 && a.Outcome != nil {
				w.Text += ". The last attempt ended with: " + run.Why("", a.Outcome)
			}
		}
	case r.NotBefore.After(r.Due):
		w = waitForReason(run.ReasonJitter, "")
	}
	w.Until = r.NotBefore
	return w
}

// live returns the heartbeats of the live schedulers or workers of a cluster, or of all clusters if that is "".
func (s *Situation) live(role member.Role, cluster string) []*member.Heartbeat {
	var live []*member.Heartbeat
	all := s.Members()
	for i := range all {
		if m := &all[i]; m.Role == role && m.Status == member.StatusLive && (cluster == "" || m.Cluster == cluster) {
			live = append(live, &m.Heartbeat)
		}
	}
	return live
}

// forLock returns the wait of a run for a lock, with who holds that and the run's place in its queue.
func (s *Situation) forLock(r *ledger.Run) *Wait {
	name := run.Reason(r.Reason).Detail()
	w, own := waitingFor(run.WaitLock, "the lock "+name), func(o states.LockRun) bool { return o.Run == r.ID }
	for _, l := range s.Locks() {
		if l.Name != name || slices.ContainsFunc(l.Holders, own) { // its grant is on the way
			continue
		}
		w.Text += ", held by " + l.HeldBy()
		if i := slices.IndexFunc(l.Waiting, own); i >= 0 {
			w.Text += fmt.Sprintf(". This run is number %d of %d in the queue", i+1, len(l.Waiting))
		}
	}
	return w
}
