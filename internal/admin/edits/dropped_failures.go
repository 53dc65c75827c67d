package edits

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// droppedFailures returns a warning for each deleted job whose failures nobody would be reminded of: its open dead
// letters, and the due times that a dependant waits for. A rename deletes the job with the old name.
func droppedFailures(ctx context.Context, author *change.Author, changes []Change, states map[string]jobstate.JobState) map[string]string {
	var deleted []string
	for i := range changes {
		if changes[i].Kind == Removed {
			deleted = append(deleted, changes[i].Name)
		}
	}
	if len(deleted) == 0 {
		return nil
	}
	open, err := scan.AdvisoryScan(ctx, author.Topics, dead.CountOpen, deleted) // an edit needs no right to read them
	warnings := map[string]string{}
	for _, name := range deleted {
		letters := deadLettersWarning(name, open[name])
		if errors.Is(err, scan.ErrAdvisoryTimeout) {
			letters = "its dead letters were not checked: " + err.Error()
		}
		awaited := awaitedWarning(new(states[name]), deleted, author.Who.Scope.Whole())
		warnings[name] = joinWarnings(awaited, letters)
	}
	return warnings
}

// deadLettersWarning returns the warning for a deleted job with n open dead letters, or "" if it has none.
func deadLettersWarning(name string, n int) string {
	remedy := fmt.Sprintf(`"belfry dead requeue %s --to JOB"`, name)
	switch n {
	case 0:
		return ""
	case 1:
		return "1 failed run is not resolved, and no longer counts once the job is deleted. To repeat it under another job, run " + remedy
	}
	return fmt.Sprintf("%d failed runs are not resolved, and no longer count once the job is deleted. To repeat them under another job, run %s", n, remedy)
}

// awaitedWarning returns a warning if jobs that remain wait for failed or skipped due times of a deleted job, or "".
// It only names those jobs with showNames, because some may be outside of the principal's scope.
func awaitedWarning(st *jobstate.JobState, deleted []string, showNames bool) string {
	var dues, dependants []string
	for i := 0; st.Links != nil && i < len(st.Links.Results); i++ {
		e := &st.Links.Results[i]
		if e.Result != run.ResultFailed && e.Result != run.ResultSkipped {
			continue
		}
		waiting := slices.DeleteFunc(health.WaitingFor(st, i), func(name string) bool { return slices.Contains(deleted, name) })
		if len(waiting) > 0 {
			dues = append(dues, fmt.Sprintf("%s (%s)", e.Due.UTC().Format(time.RFC3339), e.Result))
			dependants = jobstate.Union(dependants, waiting)
		}
	}
	if len(dues) == 0 {
		return ""
	}
	who := "its dependants"
	if showNames {
		who = shortList(slices.Sorted(slices.Values(dependants)))
	}
	return fmt.Sprintf("%s will no longer wait for the missing runs of %s, due %s. Repair those before the job is deleted, or backfill them under its new name",
		who, st.Job, shortList(dues))
}
