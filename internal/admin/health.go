package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// LateAfter is how late a run must be for its job to count as late.
const LateAfter = time.Minute

// Health says in which conditions a job is. Commands, the API, pages and metrics all get it from the
// same rules: FailuresInRow, jobstate.Links.Blocked, StartBy and jobstate.Watch.NotInTime.
type Health struct{ Suspended, Failing, Blocked, Late, NotInTime, Paused, Running bool }

// Words returns the conditions, the most urgent first. The last is "ok" if there is none but "running".
func (h Health) Words() (words []string) {
	for _, c := range []struct {
		word string
		is   bool
	}{
		{"suspended", h.Suspended},
		{"failing", h.Failing},
		{"blocked", h.Blocked},
		{"late", h.Late},
		{"not in time", h.NotInTime},
		{"paused", h.Paused},
		{"running", h.Running},
		{"ok", h == Health{Running: h.Running}},
	} {
		if c.is {
			words = append(words, c.word)
		}
	}
	return words
}

// HealthLabel returns what pages and terminals show for one of the Words. JSON, pipes and filters have the word.
func HealthLabel(word string) string {
	switch word {
	case "suspended":
		return "stopped by an error"
	case "late":
		return "late to start"
	case "not in time":
		return "success overdue"
	}
	return word
}

// Is reports whether a word of a filter applies. "aside" is the same as "suspended".
func (h Health) Is(word string) bool {
	return slices.Contains(h.Words(), strings.ReplaceAll(word, "_", " ")) || word == "aside" && h.Suspended
}

// Health returns the conditions of the job.
func (j *JobState) Health() Health {
	return Health{Suspended: j.Aside != "", Failing: j.Failing(), Blocked: j.Blocked != nil, Late: j.Late, NotInTime: j.NotInTime, Paused: j.Paused, Running: j.Running() > 0}
}

// RunResult is the state of a run. One that is marked as succeeded has that state.
type RunResult struct {
	Due   time.Time
	State run.State
}

// FailuresInRow returns how many runs have failed for due times after the newest one that has succeeded.
// A job is failing if there are any, so a failed backfill of old days does not count. There are none if,
// of the runs that succeeded or failed, the one that ended last has succeeded.
func FailuresInRow(results []RunResult, lastSucceeded bool) (n int) {
	if lastSucceeded {
		return 0
	}
	var success time.Time
	for _, r := range results {
		if r.State == run.StateSucceeded && r.Due.After(success) {
			success = r.Due
		}
	}
	for _, r := range results {
		if failed(r.State) && (success.IsZero() || r.Due.After(success)) {
			n++
		}
	}
	return n
}

// StartBy returns when a run that has not started should do so. Its job is late from LateAfter later.
// A run that waits for its needs, or for its turn in a backfill, has until its needs_timeout.
func StartBy(r *ledger.Run) time.Time {
	never := r.Due.AddDate(100, 0, 0)
	switch {
	case r.AwaitsNeeds(), r.AwaitsTurn() && r.Backfill != "":
		return r.NeedsUntil
	case !run.Reason(r.Reason).MakesLate():
		return never
	case run.Reason(r.Reason).Info().Wait == run.WaitEarlierRun && r.Trigger == run.TriggerBackfill: // a backfill goes last
		return never
	case mayBeParked(r): // the retries before it show whether something is wrong
		return never
	case r.NotBefore.IsZero() && repeats(r.Trigger) && len(r.Notes) > 0:
		return r.Notes[0].At
	}
	return cmp.Or(r.NotBefore, r.Due)
}

// mayBeParked reports whether r is the retry of a timer that its shard has not asked the rules about yet.
func mayBeParked(r *ledger.Run) bool {
	return r.TimerKey != "" && r.State == run.StateWaiting && r.Reason == ""
}

// BlockedText says what b counts, or returns "" if it is nil.
func BlockedText(b *jobstate.Blocked) string {
	switch {
	case b == nil:
		return ""
	case b.Lost == 0:
		return fmt.Sprintf("%s %s blocked by a dependency", counted(b.Waiting, "run"), isOrAre(b.Waiting))
	case b.Waiting == 0:
		return fmt.Sprintf("%s skipped because of a dependency", counted(b.Lost, "run"))
	}
	return fmt.Sprintf("%s blocked and %d skipped because of a dependency", counted(b.Waiting, "run"), b.Lost)
}

// Failing reports whether the job's last run failed.
func (j *JobState) Failing() bool {
	if j.Failed == nil { // from a server of an earlier release
		return j.Last != nil && failed(j.Last.State)
	}
	return *j.Failed
}

func failed(s run.State) bool { return StateWord(s) == string(PhaseFailed) }

// Judge sets Failed, Blocked, Hosts, Starved, Late and NotInTime from the job's state in its shard. c is the compiler
// of NewJobStatus.
func (j *JobState) Judge(c *job.Compiler, st *jobstate.JobState, now time.Time) {
	results, lastSucceeded := make([]RunResult, 0, len(st.Recent)), false
	meantToRun := !j.Paused || st.Holds.PausedAfterFailures > 0
	j.NotInTime = meantToRun && st.Watch.NotInTime()
	for _, r := range st.Recent {
		if r.State == run.StateSucceeded && r.OtherParams {
			continue
		}
		results = append(results, RunResult{r.Due, r.State})
		if r.State == run.StateSucceeded {
			lastSucceeded = true
		} else if failed(r.State) {
			lastSucceeded = false
		}
	}
	j.Failed, j.Blocked = new(FailuresInRow(results, lastSucceeded) > 0), st.Links.Blocked()
	j.Starved, j.LostCommands = st.Starved, LostCommandsOf(st)
	if st.Roster != nil {
		j.Hosts = st.Roster.Hosts
	}
	j.PendingTimers, j.UnstartedTimers = st.Timers.Count(), st.UnstartedTimers()
	j.Late = j.isLate(c, st, now.Add(-LateAfter))
}

// isLate reports whether a run, a timer or a due time of the job should have started before limit.
func (j *JobState) isLate(c *job.Compiler, st *jobstate.JobState, limit time.Time) bool {
	lateRun := slices.ContainsFunc(Unfinished(st), func(r ledger.Run) bool {
		return r.State != run.StateStarted && StartBy(&r).Before(limit)
	})
	lateTimer := !j.Paused && j.Aside == "" && cmp.Or(st.Timers.NextDue(), limit).Before(limit)
	lateDueTime := !j.Next.IsZero() && j.Job.Job.Follows() == "" && j.undecided(c, st, limit)
	return lateRun || lateTimer || lateDueTime
}

// undecided reports whether no scheduler has decided a due time before limit.
func (j *JobState) undecided(c *job.Compiler, st *jobstate.JobState, limit time.Time) bool {
	next, ok := c.Due(&j.Job.Job, slices.MaxFunc([]time.Time{st.Through, j.AppliedAt}, time.Time.Compare))
	return ok && next.Add(j.Job.Job.Jitter).Before(limit)
}

// Running returns the number of runs that have started and not ended.
func (j *JobState) Running() (n int) {
	for i := range j.Active {
		if j.Active[i].Phase == phase.Running && !j.Active[i].IsChild() {
			n++
		}
	}
	return n
}
