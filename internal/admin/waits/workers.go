package waits

import (
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// onWorker says why a due run has not started on the worker with that ID, which has claimed it: the
// worker is silent, lacks a slot or memory, or cannot report to Kafka.
func (s *Situation) onWorker(r *ledger.Run, id string) *Wait {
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

// keepsSlotsFrom reports whether worker w has free slots, but keeps them for
// other jobs because the job of r already uses its share.
func (s *Situation) keepsSlotsFrom(r *ledger.Run, w *member.Heartbeat) bool {
	slots, _ := s.poolOf(r, w)
	return slots.Free > 0 && slots.Limits(r.Job)
}

// onQueue says why no worker has taken a due run from its queue: there is none, none matches, or none has
// room. back is the event with which a worker last returned the run, or nil.
func (s *Situation) onQueue(r *ledger.Run, back *ledger.Note) *Wait {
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

// queueOf returns the queue from which worker w would take r: that of retries after the first attempt, and
// otherwise that of runs. A host without retry slots takes its own retries as runs.
func queueOf(r *ledger.Run, w *member.Heartbeat) run.Queue {
	if last, _ := r.Last(); last.Number > 1 && (!r.IsChild() || w.Retries.Total > 0) {
		return run.QueueRetries
	}
	return run.QueueRuns
}

// poolOf returns the kind of slots of worker w that r would use, such as those
// for calls or retries, and its name for a sentence.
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

// noSlot returns the wait of r if none of the workers has a free slot for it, and
// otherwise nil. The text names the jobs that use those slots.
func (s *Situation) noSlot(r *ledger.Run, workers []*member.Heartbeat) *Wait {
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
