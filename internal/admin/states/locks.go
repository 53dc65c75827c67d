package states

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/lock"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Lock is a lock that runs hold or wait for.
type Lock struct {
	Name    string    `json:"name"`
	Permits int       `json:"permits" doc:"How many runs may hold the lock at once. If jobs disagree, the lowest number applies."`
	Holders []LockRun `json:"holders"`
	Waiting []LockRun `json:"waiting" doc:"The waiting runs, in queue order. Only the next 10 runs of each job are listed."`
}

// LockRun is a run in the queue of a lock. It is zero if its job is hidden from the reader.
type LockRun struct {
	Job   string    `json:"job,omitempty" doc:"Missing if the job is outside of the scope."`
	Run   run.ID    `json:"run,omitempty"`
	Since time.Time `json:"since,omitzero" doc:"When it began to wait."`
}

// LocksOf turns the queues of locks into lists of the runs that hold each lock and that wait for it, sorted by the lock's
// name. Runs of jobs that are not visible stay anonymous, and a lock without a visible job is left out.
func LocksOf(queues map[string]lock.Queue, visible func(job string) bool) (all []Lock) {
	for _, name := range slices.Sorted(maps.Keys(queues)) {
		l, seen := Lock{Name: name, Permits: job.MaxPermits, Holders: []LockRun{}, Waiting: []LockRun{}}, false
		for _, t := range queues[name] {
			var r LockRun
			if visible(t.Job) {
				r, seen = LockRun{t.Job, t.Run, t.Since}, true
			}
			if l.Permits = min(l.Permits, t.Permits); t.Granted() {
				l.Holders = append(l.Holders, r)
			} else {
				l.Waiting = append(l.Waiting, r)
			}
		}
		if seen {
			all = append(all, l)
		}
	}
	return all
}

// HeldBy names the first three runs that hold the lock, for a sentence, and counts the others.
func (l Lock) HeldBy() string {
	const named = 3
	var names []string
	for _, h := range l.Holders[:min(len(l.Holders), named)] {
		if h.Job == "" {
			names = append(names, "a job outside of your scope")
		} else {
			names = append(names, fmt.Sprintf("%s (run %.8s)", h.Job, h.Run))
		}
	}
	if more := len(l.Holders) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	if len(names) == 0 {
		return "nobody for now (locks are unavailable for 30 s after a restore)"
	}
	return run.JobList(names)
}
