package jobs

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// MaxStalled is how many stalled jobs a Status groups by their causes.
const MaxStalled = 100

// StallText says what keeps a stalled job from doing its work, such as a run that is still running or waits for a lock.
func StallText(s *jobstate.Stall) string {
	subject := fmt.Sprintf("run %.8s", s.Run)
	if s.Host != "" {
		subject += " on " + s.Host
	}
	lock, awaitsLock := s.Lock()
	switch {
	case s.Run == "" && s.Dependency != "":
		return "runs were skipped because of the dependency " + s.Dependency
	case s.Run == "" && s.Reason == "":
		return "no run has succeeded"
	case s.Run == "":
		return "runs were skipped (" + run.Words(s.Reason) + ")"
	case awaitsLock && s.Dependency != "":
		return fmt.Sprintf("%s is waiting for the lock %s, which run %.8s of %s holds", subject, lock, s.DependencyRun, s.Dependency)
	case s.Dependency != "":
		return subject + " is waiting for " + s.Dependency
	case awaitsLock:
		return subject + " is waiting for the lock " + lock
	case s.Attempt > 1 && !s.Hung:
		return subject + fmt.Sprintf(" is still being retried (attempt %d)", s.Attempt)
	case s.Running && s.Reason == run.ReasonReplaced:
		return "each run is replaced before it finishes, and " + subject + " is the latest"
	case s.Running:
		return subject + " is still running"
	case s.Reason == "":
		return subject + " is waiting for a worker to start it"
	}
	return subject + " has not started (" + run.Words(s.Reason) + ")"
}

// StallRemedy says what to do about a stalled job, with the commands that explain or cancel the run in its way.
func StallRemedy(def *job.Job, s *jobstate.Stall) advice.Advice {
	name, id := def.Name, string(s.Run)
	switch {
	case id == "":
		return advice.Format(`see what happened with "belfry explain %s". The job is stalled until a run succeeds`, name)
	case s.Attempt > 1 && !s.Hung:
		return advice.Format(`see why its attempts fail with "%s", or stop it with "%s"`, advice.Explain{Run: id}, advice.Cancel{Run: id})
	case s.Running && s.Reason == run.ReasonReplaced && def.Overlap != job.OverlapSkip:
		return advice.Format("schedule %s less often, or let its runs finish with overlap: skip", name)
	case s.Running:
		return advice.Format(`if it hangs, stop it with "%s"%s`, advice.Cancel{Run: id}, settingsForLongRun(def))
	}
	return advice.Format(`see what it is waiting for with "%s"`, advice.Explain{Run: id})
}

// settingsForLongRun returns the end of the advice about a run that may hang: to give the job a
// timeout if it has none, or to set expected_duration if the run needs that long.
func settingsForLongRun(def *job.Job) (text string) {
	if def.Timeout == 0 {
		text = " and give the job a timeout"
	}
	if def.ExpectedDuration > 0 {
		return text + ". If it needs this long, raise expected_duration"
	}
	return text + ". If it needs this long, set expected_duration"
}
