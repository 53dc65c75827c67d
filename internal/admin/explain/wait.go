package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func waitingFor(kind run.WaitKind, what string) *admin.Wait {
	return &admin.Wait{For: kind, Text: "waiting for " + what}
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
	Locks func() []admin.Lock
}

const (
	// startGrace is how long after its start time a run still counts as about to start.
	startGrace = 5 * time.Second
	// namedInWait is how many jobs or workers a Wait names.
	namedInWait = 3
)

// WaitOf returns what r waits for. It returns nil if, and only if, r is known to run or has ended,
// or its attempt has. A parent is running only while one of its hosts is.
func (s *Situation) WaitOf(r *ledger.Run) *admin.Wait {
	if r.IsParent() && r.State == run.StateStarted {
		return s.forHosts(r)
	}
	if r.State == run.StateStarted {
		return s.AllUnknown([]ledger.Run{*r}, r.Job)
	}
	if phase := admin.RunPhase(r, s.Now); phase != admin.PhaseScheduled && phase != admin.PhaseWaiting {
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

// AllUnknown returns the wait of a job's started runs among runs if all of them belong to silent hosts, and otherwise nil.
func (s *Situation) AllUnknown(runs []ledger.Run, name string) *admin.Wait {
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
	return admin.WaitForSilentHosts(slices.Compact(silent)...)
}

// replacesHolder reports whether r holds a lock, and w has taken its worker's name since its start. Runs do not
// record their worker's incarnation, but that is the time at which the process began.
func (s *Situation) replacesHolder(w *member.Heartbeat, r *ledger.Run) bool {
	last, _ := r.Last()
	if last.StartedAt.IsZero() || !last.StartedAt.Before(time.Unix(0, w.EndedFrom)) {
		return false
	}
	j := s.Job(r.Job)
	return j != nil && j.Lock != ""
}

func (s *Situation) belongsToHost(r *ledger.Run) bool {
	if r.IsChild() {
		return true
	}
	j := s.Job(r.Job)
	return j != nil && j.RunsOn[host.Label] != ""
}

// forHosts returns the wait of a parent, or nil if one of its children is running.
func (s *Situation) forHosts(r *ledger.Run) *admin.Wait {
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

// OldestWait returns the wait of a job's run whose phase is waiting, or nil. It takes the run that should
// start first, so that the wait explains why the job is late.
func (s *Situation) OldestWait(runs []ledger.Run) *admin.Wait {
	mostLateFirst := func(a, b ledger.Run) int {
		return cmp.Or(health.StartBy(&a).Compare(health.StartBy(&b)), OldestFirst(a, b))
	}
	for _, r := range slices.SortedFunc(slices.Values(runs), mostLateFirst) {
		if admin.RunPhase(&r, s.Now) != admin.PhaseWaiting {
			continue
		}
		if w := s.WaitOf(&r); w.For != run.WaitTime && w.For != run.WaitOtherHosts {
			return w
		}
	}
	return nil
}

// WaitOfJob returns the one wait that lists show for a job: that of its started runs if all are unknown, or else
// that of its unstarted runs or its due timers. started may include any other runs, and unstarted others of the job.
func (s *Situation) WaitOfJob(name string, started, unstarted []ledger.Run, timers run.Reason) *admin.Wait {
	if unknown := s.AllUnknown(started, name); unknown != nil {
		return unknown
	}
	w := s.OldestWait(unstarted)
	if w == nil || w.For == run.WaitBackoff {
		return cmp.Or(WaitOfTimers(timers), w)
	}
	return w
}

// OldestFirst orders runs by their due time, and then by their job and host.
func OldestFirst(a, b ledger.Run) int {
	return cmp.Or(a.Due.Compare(b.Due), cmp.Compare(a.Job, b.Job), cmp.Compare(a.Host, b.Host))
}

// inShard returns the wait of a run that its shard keeps off the queues, or nil.
func inShard(r *ledger.Run) *admin.Wait {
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

// waitForReason returns what the table of reasons says about a wait, or nil if nothing waits for that reason.
func waitForReason(reason run.Reason, host string) *admin.Wait {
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

// WaitOfTimers returns the wait of a job's due timers, from jobstate.TimerState.Waits. It may be nil.
func WaitOfTimers(reason run.Reason) *admin.Wait {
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
		names = append(names, needName(name, unmet[i].Job))
	}
	return run.JobList(names) + ", which it depends on"
}

// lastSetback returns the latest note that took the current dispatch of r back, or nil.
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

// untilStart returns the wait of a run whose start time has not come.
func untilStart(r *ledger.Run) *admin.Wait {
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

// live returns the live members of a role, of all clusters if cluster is "".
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

// onWorker returns the wait of a due run that a worker has claimed.
func (s *Situation) onWorker(r *ledger.Run, id string) *admin.Wait {
	workers := slices.DeleteFunc(s.live(member.RoleWorker, ""), func(w *member.Heartbeat) bool { return w.ID != id })
	if len(workers) == 0 {
		return waitingFor(run.WaitWorker, "another worker: "+id+" accepted the run, but is not responding")
	}
	if workers[0].ClaimsDenied {
		return waitingFor(run.WaitWorker, "a report from "+id+": Kafka denies access to that worker, and the run may have started")
	}
	if j := s.Job(r.Job); workers[0].MemoryPressure && (j == nil || !workers[0].HasCallSlots(j.Kind())) {
		return waitingFor(run.WaitResources, id+" to start it: the host is low on memory")
	}
	if s.keepsSlotsFrom(r, workers[0]) {
		return waitingFor(run.WaitSlot, "a slot: "+id+" reserves its last free slots for other jobs, because this job is already running there")
	}
	if w := s.noSlot(r, workers); w != nil {
		return w
	}
	if s.Now.Sub(r.NotBefore) < startGrace {
		return waitingFor(run.WaitWorker, id+" to start it")
	}
	if len(workers[0].Claims.Announced) > 0 {
		return waitingFor(run.WaitWorker, "a report from "+id+": Kafka is not accepting its reports, and the run may have started")
	}
	return waitingFor(run.WaitResources, id+" to start it: the worker has a free slot, but may be low on memory or CPUs")
}

// keepsSlotsFrom reports whether the only free slots of w are kept for other jobs than that of r.
func (s *Situation) keepsSlotsFrom(r *ledger.Run, w *member.Heartbeat) bool {
	slots, _ := s.poolOf(r, w)
	return slots.Free > 0 && slots.Limits(r.Job)
}

// onQueue returns the wait of a due run that no worker holds. back may be nil.
func (s *Situation) onQueue(r *ledger.Run, back *ledger.Note) *admin.Wait {
	workers := s.live(member.RoleWorker, r.Cluster)
	if r.IsChild() {
		if workers = slices.DeleteFunc(workers, func(w *member.Heartbeat) bool { return w.ID != r.Host }); len(workers) == 0 {
			return waitingFor(run.WaitHost, "its host "+r.Host+", which is not responding")
		}
	}
	why := member.WhyNoWorker(workers)
	allDenied := why != run.ReasonNoWorker
	if len(workers) == 0 || allDenied {
		return waitForReason(run.Reason(why), "")
	}
	if j := s.Job(r.Job); j != nil {
		need := member.NeedOfJob(j)
		if m := member.FindMismatch(workers, queueOf(r, workers[0]), need); m != nil {
			return waitForReason(run.Reason(m.String()), "")
		}
		workers = slices.DeleteFunc(workers, func(w *member.Heartbeat) bool { return !need.MetBy(w) })
	}
	if w := s.noSlot(r, workers); w != nil {
		return w
	}
	switch {
	case r.IsChild():
		return waitingFor(run.WaitWorker, r.Host+" to pick it up")
	case back == nil:
		return waitingFor(run.WaitWorker, "a worker of "+r.Cluster+" to pick it up")
	case back.Reason == run.ReasonNoRoom:
		return waitingFor(run.WaitResources, "a worker with enough free memory and CPUs")
	}
	return waitingFor(run.WaitWorker, "another worker: "+run.Words(back.Reason))
}

// queueOf returns the queue from which w would take r. A host without retry slots takes its retries as runs.
func queueOf(r *ledger.Run, w *member.Heartbeat) run.Queue {
	if last, _ := r.Last(); last.Number > 1 && (!r.IsChild() || w.Retries.Total > 0) {
		return run.QueueRetries
	}
	return run.QueueRuns
}

// poolOf returns the slots of a worker that r takes, and their name.
func (s *Situation) poolOf(r *ledger.Run, w *member.Heartbeat) (member.Slots, string) {
	switch j := s.Job(r.Job); {
	case j != nil && w.HasCallSlots(j.Kind()):
		return w.Calls, "call slot"
	case j != nil && j.Class == job.ClassHeavy && w.Heavy.Total > 0:
		return w.Heavy, "heavy slot"
	case queueOf(r, w) == run.QueueRetries:
		return w.Retries, "retry slot"
	}
	return w.Runs, "slot"
}

// noSlot returns the wait of r if none of the workers has a slot for it, and otherwise nil.
func (s *Situation) noSlot(r *ledger.Run, workers []*member.Heartbeat) *admin.Wait {
	var ids []string
	total, unused, pool := 0, 0, ""
	for _, w := range workers {
		slots, name := s.poolOf(r, w)
		if slots.Free > 0 {
			return nil
		}
		ids, total, unused, pool = append(ids, w.ID), total+slots.Total, unused+slots.Unused, name
	}
	if unused > 0 {
		return waitingFor(run.WaitResources, "a worker with enough free memory and CPUs")
	}
	owners := run.JobList(ids)
	if len(ids) > namedInWait {
		owners = fmt.Sprintf("the %d workers of %s", len(ids), r.Cluster)
	}
	switch total {
	case 0:
		return waitingFor(run.WaitSlot, fmt.Sprintf("a %s: there is none on %s", pool, owners))
	case 1:
		return waitingFor(run.WaitSlot, fmt.Sprintf("a %s: the only one on %s is busy%s", pool, owners, s.busyWith(workers, pool)))
	}
	return waitingFor(run.WaitSlot, fmt.Sprintf("a %s: all %d on %s are busy%s", pool, total, owners, s.busyWith(workers, pool)))
}

// busyWith names the jobs that run in a pool of the workers, as " with a, b, c and others", those
// with the most runs first. It returns "" if the reader may see none.
func (s *Situation) busyWith(workers []*member.Heartbeat, pool string) string {
	var names []string
	running, counts := s.Running(), map[string]int{}
	for i := range running {
		r := &running[i]
		last, _ := r.Last()
		at := slices.IndexFunc(workers, func(w *member.Heartbeat) bool { return w.ID == last.Worker })
		if at < 0 {
			continue
		}
		if _, name := s.poolOf(r, workers[at]); name != pool {
			continue
		}
		if counts[r.Job]++; counts[r.Job] == 1 {
			names = append(names, r.Job)
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return counts[b] - counts[a] })
	if len(names) > namedInWait {
		names = append(names[:namedInWait], "others")
	}
	if len(names) == 0 {
		return ""
	}
	return " with " + run.JobList(names)
}

// Full reports whether a member is a live worker whose slots are all busy.
func Full(m *member.Listed) bool {
	return m.Status == member.StatusLive && m.TakesRuns() && m.Runs.Total > 0 && m.Runs.Free <= 0
}

// Load says how busy the slots of a worker are: "full", "3 of 8 busy", "idle", "stopping", "draining" or "drained". It returns ""
// for a member without slots.
func Load(w *member.Heartbeat) string {
	switch slots := w.Runs; {
	case w.Stopping:
		return "stopping"
	case w.Drained && w.Running() > 0:
		return "draining"
	case w.Drained:
		return "drained"
	case slots.Total == 0:
		return ""
	case slots.Free <= 0:
		return "full"
	case slots.Free < slots.Total:
		return fmt.Sprintf("%d of %d busy", slots.Total-slots.Free, slots.Total)
	}
	return "idle"
}

// forLock returns the wait of a run for a permit.
func (s *Situation) forLock(r *ledger.Run) *admin.Wait {
	name := run.Reason(r.Reason).Detail()
	w, own := waitingFor(run.WaitLock, "the lock "+name), func(o admin.LockRun) bool { return o.Run == r.ID }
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
