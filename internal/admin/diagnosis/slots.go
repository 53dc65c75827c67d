package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
)

const slotsRunbook = "see docs/runbooks/NoFreeSlot.md"

// Attempt says which slots an attempt uses. Worker is empty if any matching worker may start it.
type Attempt struct {
	Worker string
	Retry  bool
}

// SetAttempts sets Running and Next from the unfinished runs of the job: which
// attempts use slots now, and which one should start first.
func (j *Job) SetAttempts(active []jobstate.Active) {
	var earliest time.Time
	for i := range active {
		a := &active[i]
		dispatched := a.Phase == phase.Dispatched || a.Phase == phase.Claimed
		isEarliest := earliest.IsZero() || a.NotBefore.Before(earliest)
		switch {
		case a.FanOut != nil: // only its children use slots
		case a.Phase == phase.Running:
			j.Running = append(j.Running, Attempt{Worker: a.Holder, Retry: a.Attempt > 1})
		case dispatched && isEarliest:
			earliest = a.NotBefore
			j.Next = Attempt{Worker: a.Host, Retry: a.Attempt > 1}
		}
	}
}

// pool is one kind of slots of a worker, with the flag that sets their number.
type pool struct {
	reported   member.Slots
	name, flag string
}

// poolOf returns the kind of slots of worker w that an attempt of j uses: those for calls, heavy jobs, retries
// or ordinary runs. A host without retry slots runs its retries in the ordinary ones.
func poolOf(w *member.Heartbeat, j *Job, a Attempt) pool {
	usesRetrySlots := !j.Each || w.Retries.Total > 0
	switch {
	case w.HasCallSlots(j.Need.Kind):
		return pool{w.Calls, "call slots", "--call-slots"}
	case j.Heavy && w.Heavy.Total > 0:
		return pool{w.Heavy, "heavy slots", "--heavy-slots"}
	case a.Retry && usesRetrySlots:
		return pool{w.Retries, "retry slots", "--retry-slots"}
	}
	return pool{w.Runs, "slots", "--slots"}
}

// checkOverdueRuns returns the problems of jobs whose dispatched runs are overdue although a matching worker is alive, as
// when all its slots are taken. A job that only waits for its own runs is left out.
func checkOverdueRuns(f *Facts) []problem {
	workers := f.workers()
	running := slices.DeleteFunc(slices.Clone(f.Jobs), func(j Job) bool { return len(j.Running) == 0 })
	return f.byProblem(func(j *Job) problem {
		if !j.Late {
			return problem{}
		}
		able := slices.DeleteFunc(slices.Clone(workers[j.Cluster]), func(w *member.Heartbeat) bool {
			otherHost := j.Next.Worker != "" && j.Next.Worker != w.ID
			return otherHost || w.ClaimsDenied || !w.TakesRuns() || !j.Need.MetBy(w)
		})
		belowShare := func(w *member.Heartbeat) bool { return !poolOf(w, j, j.Next).reported.Limits(j.Name) }
		if !slices.ContainsFunc(able, belowShare) { // the job only waits for its own runs, which are named if they are stuck
			return problem{}
		}
		return f.whyOverdue(j, able, running)
	})
}

// whyOverdue says why none of the matching workers starts the next attempt of j: they lack memory, CPUs or slots. A
// heartbeat may show a free slot although runs queue for it, so that case is reported too.
func (f *Facts) whyOverdue(j *Job, workers []*member.Heartbeat, running []Job) problem {
	var free, unused int
	for _, w := range workers {
		free += max(poolOf(w, j, j.Next).reported.FreeFor(j.Name), 0)
		unused += poolOf(w, j, j.Next).reported.Unused
	}
	subject := "the workers of cluster " + j.Cluster
	hasMemory := func(w *member.Heartbeat) bool { return !w.MemoryPressure || w.HasCallSlots(j.Need.Kind) }
	switch {
	case !slices.ContainsFunc(workers, hasMemory):
		return problem{subject + " are low on memory, so these jobs are waiting", "free memory on their hosts, or add workers on other hosts"}
	case unused > 0:
		return problem{
			subject + " have free slots but no memory or CPUs left, so these jobs are waiting",
			"add workers, raise their --cpus or --memory, or lower the jobs' resources",
		}
	case free > 0:
		return problem{
			"runs of cluster " + j.Cluster + " are overdue, although its workers report free slots. Affected jobs",
			"check the workers' logs, and run belfry explain JOB; if the workers are busy, " + slotsRunbook,
		}
	}
	return f.outOfSlots(j, workers, running)
}

// outOfSlots returns the problem of a job whose workers have no free slot for it. It says what takes the slots,
// such as one job or the commands of deleted jobs, because the remedy depends on that.
func (f *Facts) outOfSlots(j *Job, workers []*member.Heartbeat, running []Job) problem {
	slots := poolOf(workers[0], j, j.Next)
	what := "the workers of cluster " + j.Cluster + " have run out of " + slots.name
	remedy := advice.Format("add workers or raise %s", slots.flag)
	if j.Next.Worker != "" {
		what = "host " + j.Next.Worker + " has run out of " + slots.name
		remedy = advice.Format("raise its %s", slots.flag)
	}
	name, n := topUser(j, workers, running)
	orphans, known := orphanedSlots(j, workers, running)
	knowsAllRuns := !f.Limited && !f.Filtered && !f.RunsOmitted
	switch {
	case knowsAllRuns && orphans > known: // a few may only be runs that have ended since the heartbeat
		users := fmt.Sprintf("%d are used by commands of deleted jobs or of lost runs", orphans)
		if orphans == 1 {
			users = "1 is used by the command of a deleted job or of a lost run"
		}
		what += " (" + users + ")"
		remedy = advice.Format("wait for these commands to end, or %s", remedy)
	case n == 1 && known > 1: // as in a burst, where pausing one job would not help
		what += " (each is used by a different job)"
		remedy = advice.Format("%s. If many jobs are due at the same time, spread them with jitter", remedy)
	case n > 0:
		what += fmt.Sprintf(" (job %q uses the most: %d)", name, n)
		remedy = advice.Format(`%s. To free slots now, run "%s" and "%s", and cancel any of its runs that hang`, remedy, advice.Pause{Job: name}, advice.CancelWaiting{Job: name})
	}
	return problem{what + ", so these jobs are waiting", f.advise("%s; %s", remedy, slotsRunbook)}
}

// orphanedSlots counts who uses the slots for which j waits. known are used by attempts of existing jobs. orphans are used
// by commands that the workers report and no job accounts for, such as those of deleted jobs or lost runs.
func orphanedSlots(j *Job, workers []*member.Heartbeat, running []Job) (orphans, known int) {
	byID := map[string]*member.Heartbeat{}
	for _, w := range workers {
		byID[w.ID] = w
	}
	onWorker, inPool := map[string]int{}, map[string]int{}
	for i := range running {
		for _, a := range running[i].Running {
			onWorker[a.Worker]++
			if w := byID[a.Worker]; w != nil && poolOf(w, &running[i], a).name == poolOf(w, j, j.Next).name {
				inPool[a.Worker]++
			}
		}
	}
	for _, w := range workers {
		unexplained := poolOf(w, j, j.Next).reported.Total - inPool[w.ID]
		orphans += max(0, min(unexplained, w.Running()-onWorker[w.ID]))
		known += inPool[w.ID]
	}
	return orphans, known
}

// topUser returns the job that uses most of the slots for which j waits, and how many, so that the remedy can name it.
func topUser(j *Job, workers []*member.Heartbeat, running []Job) (name string, most int) {
	byID := map[string]*member.Heartbeat{}
	for _, w := range workers {
		byID[w.ID] = w
	}
	for i := range running {
		other, n := &running[i], 0
		for _, a := range other.Running {
			if w := byID[a.Worker]; w != nil && poolOf(w, other, a).name == poolOf(w, j, j.Next).name {
				n++
			}
		}
		winsTie := n == most && other.Name < name
		if n > most || winsTie {
			name, most = other.Name, n
		}
	}
	return name, most
}
