package cmdutil

import (
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

// forecast is Each for a dry run. Programs rely on its exit code and on the bare names in its output,
// so it says on standard error what would happen, and a refusal is a warning.
func (c *JobTargets) forecast(s *Session, verb string, jobs []jobs.JobStatus, act func(*jobs.JobStatus) (JobResult, error)) error {
	results := make([]JobResult, len(jobs))
	changed, stopsAt := 0, ""
	for i := range jobs {
		name := jobs[i].Job.Job.Name
		if c.Output != "json" {
			s.Printf("%s\n", name)
		}
		r := &results[i]
		if stopsAt != "" {
			*r = refused(s, fmt.Sprintf("would not %s %s, because the command would stop at %s", verb, name, stopsAt))
		} else {
			var err error
			*r, err = act(&jobs[i])
			if err != nil && !errors.Is(err, change.ErrWouldSend) {
				*r = refused(s, fmt.Sprintf("could not %s %s: %v", verb, name, Explain(err)))
				if !concernsOneJob(err) { // such as a missing role
					stopsAt = name
				}
			}
		}
		r.Job = name
		noteForecast(s, r)
		noEffect := r.Result == "unchanged" || r.RunSkipped || r.NothingToUndo
		if r.Result != "failed" && !noEffect {
			changed++
		}
		r.Result, r.Would, r.Text = "selected", r.Result, name
	}
	defer s.Note("would %s %s", verb, CountedPart(changed, len(jobs), "job"))
	if c.Output == "json" && len(results) > 0 {
		return s.PrintJSON(results)
	}
	return nil
}

func refused(s *Session, warning string) JobResult {
	s.Note("warning: %s", warning)
	return JobResult{Result: "failed", Warnings: []string{warning}}
}

// noteForecast says what the count at the end of a dry run does not say about a job.
func noteForecast(s *Session, r *JobResult) {
	switch {
	case r.Result == "unchanged", r.NothingToUndo:
		s.Note("%s", r.Text)
	case r.Forecast != "":
		s.Note("%s", r.Forecast)
	case r.Result == "skipped":
		s.Note("%s would skip its run at %s", r.Job, render.When(r.Due))
	}
	noteStopped(s, r, "would")
}

// CountedPart returns "3 jobs" for all of them, and otherwise "1 of 3 jobs".
func CountedPart(part, all int, noun string) string {
	if part == all {
		return Counted(all, noun)
	}
	return fmt.Sprintf("%d of %s", part, Counted(all, noun))
}
