package runs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// The error of a retry is only in its events, so a status limits how many it reads.
const (
	// MaxRetrySample is the number of jobs, the first by name, whose errors are compared.
	MaxRetrySample = 100
	// RetryErrorsFor is how long after a failure its error counts.
	RetryErrorsFor = 24 * time.Hour
)

// RetryError is the most common error of the jobs that wait for a retry.
type RetryError struct {
	Error    string `json:"error"`
	Jobs     int    `json:"jobs" doc:"The number of compared jobs that have it."`
	Compared int    `json:"compared" doc:"The first 100 jobs are compared, if they failed in the last 24 hours."`
	Job      string `json:"job" doc:"The first job that has it."`
	Run      run.ID `json:"run"`
}

// Text returns the line of a status that names the most common error of the
// jobs that wait for a retry, and one job that has it.
func (e *RetryError) Text() string {
	if e.Compared == 1 {
		return fmt.Sprintf("The last attempt of %s failed: %s", e.Job, e.Error)
	}
	return fmt.Sprintf("Most common error (%d of %d jobs checked, such as %s): %s", e.Jobs, e.Compared, e.Job, e.Error)
}

// AwaitsRetry reports whether an attempt of r has failed or was lost, and its next attempt has not started yet.
func AwaitsRetry(r *ledger.Run) bool {
	last, _ := r.Last()
	switch {
	case r.Ended() || !slices.Contains(statesOf("unstarted"), r.State):
		return false
	case last.Number > 1 && last.StartedAt.IsZero(): // the retry is dispatched
		return true
	}
	return last.Outcome != nil || last.State == run.StateLost
}

// CommonRetryError returns the error that most jobs have whose runs wait for a retry, so that a
// status can name a shared cause, such as a database that is down. It compares each job's latest
// failure of the last day, and returns nil if there is none.
func CommonRetryError(runs []ledger.Run, now time.Time) *RetryError {
	latest := map[string]failure{}
	for i := range runs {
		f := lastFailure(&runs[i])
		if f.after(latest[runs[i].Job]) && now.Sub(f.at) < RetryErrorsFor {
			latest[runs[i].Job] = f
		}
	}
	if len(latest) == 0 {
		return nil
	}
	exact := mostCommon(latest, FailureText)
	// Output that has a time or the job's name differs for each job.
	rough := mostCommon(latest, func(o *run.Outcome) string { return FailureText(o.WithoutOutput()) })
	if exact.Jobs == 1 && rough.Jobs > 1 {
		return rough
	}
	return exact
}

// failure is the last failed attempt of a run that waits for a retry.
type failure struct {
	run     run.ID
	at      time.Time
	outcome *run.Outcome
}

// after reports whether f happened later than other. Equal times are ordered by
// the runs' IDs, so that all readers pick the same one.
func (f failure) after(other failure) bool {
	return cmp.Or(f.at.Compare(other.at), cmp.Compare(f.run, other.run)) > 0
}

// FailedLast returns that of two runs of a job whose last attempt has failed more recently,
// which is the one that CommonRetryError would use. a may be nil.
func FailedLast(a, b *ledger.Run) *ledger.Run {
	if a == nil || lastFailure(b).after(lastFailure(a)) {
		return b
	}
	return a
}

// lastFailure returns the time and the outcome of the failed attempt that led to the latest retry
// of r. A lost attempt has no outcome, and gets one with the state lost.
func lastFailure(r *ledger.Run) failure {
	f := failure{run: r.ID, outcome: &run.Outcome{State: run.StateLost}}
	for _, a := range slices.Backward(r.Attempts) {
		if a.Outcome != nil {
			f.outcome, f.at = a.Outcome, a.Outcome.EndedAt
		}
		if a.Outcome != nil || a.State == run.StateLost {
			break
		}
	}
	for _, note := range r.Notes {
		if note.Type == run.EventRetrying {
			f.at = instant.Latest(f.at, note.At)
		}
	}
	return f
}

// mostCommon groups the failures of jobs by the text that textOf gives their outcomes,
// and returns the largest group with its first job by name.
func mostCommon(byJob map[string]failure, textOf func(*run.Outcome) string) *RetryError {
	most, byText := &RetryError{}, map[string]*RetryError{}
	for _, name := range slices.Sorted(maps.Keys(byJob)) {
		text := textOf(byJob[name].outcome)
		e := cmp.Or(byText[text], &RetryError{Error: text, Compared: len(byJob), Job: name, Run: byJob[name].run})
		e.Jobs++
		byText[text] = e
		if e.Jobs > most.Jobs {
			most = e
		}
	}
	return most
}
