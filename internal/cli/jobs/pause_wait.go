package jobs

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// runsPollEvery is how often --wait-for-runs reads the states of the jobs.
const runsPollEvery = time.Second

// stop is the pause, or the named hold, whose runs are awaited.
type stop struct{ verb, hold string }

// applies reports whether the shard of j has carried out the request.
func (st stop) applies(j *jobs.JobState) bool {
	if st.hold == "" {
		return j.Paused
	}
	return slices.ContainsFunc(j.NamedHolds, func(h jobstate.NamedHold) bool { return h.Name == st.hold })
}

// leavesRuns reports whether a command of j is running or can start.
func (st stop) leavesRuns(j *jobs.JobState) bool {
	if slices.ContainsFunc(j.LostCommands, st.awaitsLost) {
		return true
	}
	if st.hold == "" {
		return j.QueuedRetries+j.QueuedRequests > 0 || slices.ContainsFunc(j.Active, continuesInPause)
	}
	return slices.ContainsFunc(j.Active, func(a jobstate.Active) bool {
		withWorker := !a.Phase.InShard() && a.FanOut == nil
		return withWorker || a.Takeovers > 0
	})
}

// awaitsLost reports whether to wait for a command that may have outlived its run. A deployment must not begin beside
// one whose worker is only cut off. Scripts of earlier releases expect a pause to return if a worker has died.
func (st stop) awaitsLost(c jobs.LostCommand) bool {
	mayRun := st.hold != "" && !c.Cancelled
	return c.Running || mayRun
}

// noteLost names the lost commands of j that told does not have yet, and adds them.
func noteLost(s *cmdutil.Session, j *jobs.JobState, told map[run.ID]bool) {
	for _, c := range j.LostCommands {
		if !told[c.Run] && !c.Cancelled {
			s.Note(`run %.8s of %s was lost, but its command may still be running on %s. To give it up, run "%s"`,
				c.Run, j.Job.Job.Name, c.Worker, advice.Cancel{Run: string(c.Run)}.Command())
		}
		told[c.Run] = true
	}
}

// awaitRuns waits until the jobs are paused or held, and idle. It outlasts errors, because the wait may take hours.
func awaitRuns(ctx context.Context, s *cmdutil.Session, from admin.Inspector, statuses []jobs.JobStatus, st stop) error {
	s.Progress.Stop()
	wasPaused := map[string]bool{} // has the jobs to wait for
	for i := range statuses {
		wasPaused[statuses[i].Job.Job.Name] = false
	}
	told, toldLost := map[string]run.WaitKind{}, map[run.ID]bool{}
	for last, again := "", true; again; again = clock.Sleep(ctx, runsPollEvery) {
		states, err := from.JobStates(ctx, jobs.Filter{Names: slices.Collect(maps.Keys(wasPaused))})
		var unpaused, busy, backfilling, causes []string
		for i := range states.Jobs {
			j := &states.Jobs[i]
			name := j.Job.Job.Name
			before, selected := wasPaused[name]
			switch {
			case !selected:
				continue
			case before && !st.applies(j):
				return fmt.Errorf("the %s of %s ended before the runs had finished", st.verb, name)
			case st.hold != "" && !st.applies(j) && len(j.NamedHolds) >= run.MaxHolds:
				return fmt.Errorf("%s is not held for %s, because it already has %d holds", name, st.hold, run.MaxHolds)
			case !st.applies(j):
				unpaused = append(unpaused, name)
			case j.Backfilling && st.hold == "":
				backfilling = append(backfilling, name)
				causes = append(causes, newCause(j, told)...)
			case st.leavesRuns(j):
				busy = append(busy, name)
				causes = append(causes, newCause(j, told)...)
			}
			wasPaused[name] = st.applies(j)
			noteLost(s, j, toldLost)
		}
		var waitsFor string
		switch {
		case err != nil:
			waitsFor = "an answer: " + cmdutil.Explain(err).Error()
		case len(unpaused) > 0:
			waitsFor = "a scheduler to " + st.verb + " " + run.JobList(unpaused)
		case len(busy) > 0:
			waitsFor = "the runs of " + run.JobList(busy) + " to finish"
		case len(backfilling) > 0:
			waitsFor = "the backfills of " + run.JobList(backfilling) + " to finish"
		default:
			return nil
		}
		if waitsFor != last && ctx.Err() == nil {
			s.Note("waiting for %s", waitsFor)
		}
		for _, cause := range causes {
			s.Note("%s", cause)
		}
		last = waitsFor
	}
	return ctx.Err()
}

// newCause says why a run of j does not proceed, unless told already has that kind of wait for the job.
// It adds the kind to told. The text of a wait has counts, which may change every second.
func newCause(j *jobs.JobState, told map[string]run.WaitKind) []string {
	name, wait := j.Job.Job.Name, j.Wait
	if wait == nil || wait.For == run.WaitPause || wait.For == told[name] {
		return nil
	}
	told[name] = wait.For
	text := fmt.Sprintf("a run of %s: %s", name, wait.Text)
	if !wait.Until.IsZero() {
		text += ", until " + render.When(wait.Until)
	}
	return []string{text}
}

// continuesInPause reports whether a run of a paused job is running or can start. Timers wait for the end of the pause.
func continuesInPause(a jobstate.Active) bool { return a.Reason != run.ReasonPaused }
