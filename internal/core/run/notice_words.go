package run

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// WhenTest is the occasion of a test notice.
const WhenTest job.When = "test"

// WhenUnknown is the occasion of a run whose host has fallen silent. It goes to the targets of failed and failing.
const WhenUnknown job.When = "unknown"

// WhenPaused is the occasion of a pause by pause_after_failures. It goes to the targets of failed and failing.
const WhenPaused job.When = "paused"

// The occasions of notices about a host: it is down, its join file does not work or soon will not, or it runs
// belfry up and its disk is full.
const (
	WhenHostDown job.When = "host_down"
	WhenJoinFile job.When = "join_file"
	WhenDiskFull job.When = "disk_full"
)

// NoticeWords returns the notice as a sentence without the job's name. Times are in
// UTC.
func NoticeWords(n *Notice) string {
	return NoticeWordsWith(n, func(at time.Time) string { return at.UTC().Format("2006-01-02 15:04:05 UTC") })
}

// NoticeWordsWith does the same and lets the caller write the times.
func NoticeWordsWith(n *Notice, clock func(time.Time) string) string {
	if n.AboutHost() {
		return n.Reason
	}
	text := cmp.Or(holdWords(n, clock), occasion(n, clock))
	if n.TimerKey != "" {
		text += fmt.Sprintf(". The timer is %q", n.TimerKey)
	}
	if len(n.Missing) > 0 {
		text += ". Still missing: " + missingWords(n, clock)
	}
	if len(n.Blocks) > 0 {
		text += ". This blocks " + JobList(n.Blocks)
	}
	switch {
	case n.Suppressed == 1:
		text += ". This happened once more since the last notice"
	case n.Suppressed > 1:
		text += fmt.Sprintf(". This happened %d more times since the last notice", n.Suppressed)
	}
	return text + n.Outcome.causeClause(n.Reason)
}

// missingWords lists the due times that a job still lacks, as in "the run due at 01:00 (failed), and more".
func missingWords(n *Notice, clock func(time.Time) string) string {
	var all []string
	for _, m := range n.Missing {
		runs, why := "the run due at "+clock(m.Due), string(m.Result)
		if m.Through.After(m.Due) {
			runs = "runs due from " + clock(m.Due) + " to " + clock(m.Through)
		}
		if m.Result == ResultPending {
			why = "blocked"
		}
		all = append(all, runs+" ("+why+")")
	}
	if n.MissingCut {
		all = append(all, "and more")
	}
	return strings.Join(all, ", ")
}

// ReasonUndelivered begins the reason of the dead letter of a notice. The target follows.
const ReasonUndelivered = "notice not delivered to "

// MaxMissedCount is how far one notice counts missed due times.
const MaxMissedCount = 10_000

func occasion(n *Notice, clock func(time.Time) string) string {
	due := clock(n.Due)
	switch n.When {
	case job.WhenFailed, job.WhenFailing:
		text := strings.TrimSuffix("the run due at "+due+" failed: "+Why(n.Reason, n.Outcome.WithoutOutput()), ": ")
		if n.Count > 1 {
			text += fmt.Sprintf(" (%d in a row)", n.Count)
		}
		return text
	case job.WhenRecovered:
		if n.Due.IsZero() {
			return "the alert is closed, because a hold has ended, the job or its notify rules were deleted, or a wrong clock was corrected"
		}
		text := "succeeded with the run due at " + due
		if n.Count > 0 {
			text += fmt.Sprintf(", after %s since %s", failures(n.Count), clock(n.Since))
		}
		if n.Reason == ReasonPaused {
			text += fmt.Sprintf(`. The job is still paused, and does not run on its schedule until you run "belfry resume %s"`, n.Job)
		}
		return text
	case job.WhenSucceeded:
		return "the run due at " + due + " succeeded"
	case job.WhenOutput:
		return printed(n, due)
	case job.WhenLate:
		if n.Failure != nil {
			return "the run due at " + due + " " + n.Failure.Words("waits", clock)
		}
		text := "the run due at " + due + " has not started after " + n.Until.Sub(n.Since).String()
		if n.Host != "" {
			text += " on " + n.Host
		}
		if n.Reason != "" {
			text += ": " + Words(n.Reason)
		}
		return text
	case job.WhenMissed:
		if n.Failure != nil {
			return "the run due at " + due + " was missed: it " + n.Failure.Words("waited", clock)
		}
		if BareReason(n.Reason) == ReasonHostsMissed {
			return "the run due at " + due + " was " + Words(n.Reason)
		}
		if n.Count >= MaxMissedCount {
			return fmt.Sprintf("at least %d runs due since %s were missed: %s", n.Count, due, Words(n.Reason))
		}
		if n.Count > 1 {
			return fmt.Sprintf("%d runs due since %s were missed: %s", n.Count, due, Words(n.Reason))
		}
		return "the run due at " + due + " was missed: " + Words(n.Reason)
	case job.WhenLong:
		if n.Host != "" {
			due += " on " + n.Host
		}
		return "the run due at " + due + " is taking longer than expected: it started at " + clock(n.Since)
	case job.WhenSkipped:
		if n.Count == 1 {
			return "the run due at " + clock(n.Since) + " was skipped: " + Words(n.Reason)
		}
		return fmt.Sprintf("%d runs in a row were skipped since %s: %s", n.Count, clock(n.Since), Words(n.Reason))
	case job.WhenNoSuccess:
		return noSuccess(n, clock)
	case job.WhenNotDone:
		return notDone(n, clock)
	case job.WhenStalled:
		return stalled(n, clock)
	}
	if n.When == WhenUnknown {
		return unknown(n, due)
	}
	if n.When == WhenTest {
		return "this is a test: notices reach this target"
	}
	return string(n.When)
}

// FailedRuns returns "a failed run" or "3 failed runs in a row".
func FailedRuns(n int) string {
	if n == 1 {
		return "a failed run"
	}
	return fmt.Sprintf("%d failed runs in a row", n)
}

// holdWords returns the text of a notice about an automatic pause, a forgotten hold or the end of a mute, or "" for others.
func holdWords(n *Notice, clock func(time.Time) string) string {
	failed := FailedRuns(n.Count)
	if n.Outcome != nil {
		failed += " (" + Why(n.Reason, n.Outcome.WithoutOutput()) + ")"
	}
	switch {
	case n.When == WhenPaused:
		return fmt.Sprintf(`paused after %s. It will not run on its schedule until you run "belfry resume %s"`, failed, n.Job)
	case n.When == job.WhenLate && Reason(n.Reason).Is(ReasonHeld):
		return fmt.Sprintf(`held since %s. No run starts until you run "belfry resume %s --hold %s"`, clock(n.Since), n.Job, Reason(n.Reason).Detail())
	case n.AfterMute:
		return fmt.Sprintf("no longer muted, and still failing after %s. The latest failed run was due at %s", failed, clock(n.Due))
	}
	return ""
}

// printed describes an attempt with output. It mentions a failure, because a job may have no other rule.
func printed(n *Notice, due string) string {
	text := "the run due at " + due + " printed output"
	if n.Host != "" {
		text += " on " + n.Host
	}
	if n.Attempt > 1 {
		text += fmt.Sprintf(" in attempt %d", n.Attempt)
	}
	if n.Outcome != nil && n.Outcome.State != StateSucceeded {
		text += " (" + Ending(n.Outcome) + ")"
	}
	return text
}

func notDone(n *Notice, clock func(time.Time) string) string {
	if n.At.Before(n.Until) {
		return "will not be done by " + clock(n.Until) + whyNotDone(n, clock)
	}
	text := "was not done by " + clock(n.Until)
	if noRunLeft := n.Run == ""; noRunLeft {
		return text
	}
	return text + whyNotDone(n, clock)
}

func whyNotDone(n *Notice, clock func(time.Time) string) (text string) {
	switch {
	case n.Failure != nil:
		return ": it " + n.Failure.Words("waits", clock)
	case n.Reason == ReasonNeeds:
		text = ": the job is waiting for its dependencies"
	case n.Expected.IsZero():
		return ": no more runs are scheduled before then"
	}
	if n.Expected.After(n.At) { // nobody can tell when a run ends that is past its usual time
		text += ". The estimated finish time is " + clock(n.Expected)
	}
	return text
}

// Words says how f holds up a run, as in "waits for load, which waits for extract, which failed at
// 02:14". The verb is "waits" or "waited".
func (f *Failure) Words(verb string, clock func(time.Time) string) (text string) {
	for _, name := range f.Via {
		text += verb + " for " + name + ", which "
	}
	return text + verb + " for " + f.Job + ", which failed at " + clock(f.At)
}

// JobList names at most ten jobs, as in "load, report and cleanup", and counts the others.
func JobList(names []string) string {
	const most = 10
	switch n := len(names); {
	case n > most:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), n-most)
	case n > 1:
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1]
	}
	return strings.Join(names, "")
}

func failures(n int) string {
	if n == 1 {
		return "a failure"
	}
	return fmt.Sprintf("%d failures", n)
}

func noSuccess(n *Notice, clock func(time.Time) string) string {
	text := "has not succeeded"
	if n.Host != "" {
		text += " on " + n.Host
	}
	if n.Since.IsZero() {
		return text + ". A success was expected by " + clock(n.Until)
	}
	return text + " since " + clock(n.Since) + ". A success was expected by " + clock(n.Until)
}

func stalled(n *Notice, clock func(time.Time) string) string {
	text := "stalled since " + clock(n.Since) + ": "
	if n.Run == "" {
		return text + "runs were skipped: " + Words(n.Reason)
	}
	text += "the run due at " + clock(n.Due)
	if n.Host != "" {
		text += " on " + n.Host
	}
	switch {
	case n.LockHolder != "":
		return text + " is waiting for the lock " + Reason(n.Reason).Detail() + ", which " + n.LockHolder + " holds"
	case n.Attempt > 1:
		return text + fmt.Sprintf(" is still being retried (attempt %d)", n.Attempt)
	case n.State == StateStarted && n.Reason == ReasonReplaced:
		return text + " is running, but each earlier run was replaced before it could finish"
	case n.State == StateStarted:
		return text + " is still running"
	case n.Reason == "":
		return text + " is waiting for a worker to start it"
	}
	return text + " has not started: " + Words(n.Reason)
}

func unknown(n *Notice, due string) string {
	text := "the result of the run due at " + due + " is unknown, because its host " + n.Host + " is not responding"
	if lock, holds := strings.CutPrefix(n.Reason, ReasonLock+": "); holds {
		text += ". The run keeps the lock " + lock + " until the host is back, the run times out or you cancel it. " +
			"Another machine under the host's name does not release it"
	}
	return text
}
