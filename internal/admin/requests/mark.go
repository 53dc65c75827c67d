package requests

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// MarkSucceeded lets a run that has ended without success count as a success for the jobs that
// need it. outputs are values for the outputs that its job declares.
func (s *Sender) MarkSucceeded(ctx context.Context, r runs.Ref, outputs map[string]string) (Receipt, error) {
	return s.Send(ctx, Draft{
		Action:  audit.RunMarkSucceeded,
		Request: run.Request{Type: run.RequestMarkSucceeded, Job: r.Job, Run: r.ID, Due: r.Due, Outputs: outputs},
	})
}

// checkMark returns a *change.InvalidError unless the run that q marks as succeeded has ended without success, and its job
// declares the given outputs. It adds the outputs that the run has written, and warns of those that are still missing.
func (p *Preparer) checkMark(ctx context.Context, q *Draft) error {
	r := &q.Request
	was, err := p.runs.Find(ctx, runs.Ref{ID: r.Run, Job: r.Job, Due: r.Due})
	if was.IsChild() { // only its parent is a result
		r.Run = was.Parent
		was, err = p.runs.Find(ctx, refOf(r))
	}
	if err != nil {
		return err
	}
	current, err := jobs.Definition(ctx, p.author.Topics, r.Job)
	if err != nil {
		return err
	}
	if missing := completeOutputs(r, &current.Job, was.Outputs()); len(missing) > 0 {
		q.warnings = append(q.warnings, fmt.Sprintf(`the run has no value for its output %q, so a job that depends on it stays blocked. To set it, run "belfry mark-succeeded %.8s --output %s=VALUE"`,
			strings.Join(missing, ", "), r.Run, strings.Join(missing, "=VALUE --output ")))
	}
	if was.OtherParams {
		q.warnings = append(q.warnings, "the run had other parameters than its due time, but the mark counts for that due time and releases its dependants. "+
			`To close only the dead letter of such a run, use "belfry dead discard"`)
	}
	problems := outputProblems(&current.Job, r.Outputs)
	switch {
	case !was.Ended():
		problems = append(problems, job.Problem{
			Message: fmt.Sprintf("run %s cannot be marked, because it is still %s", was.ID, was.State), Hint: "wait for it to finish, or cancel it first",
		})
	case was.State == run.StateSucceeded:
		problems = append(problems, job.Problem{
			Message: fmt.Sprintf("run %s has already succeeded", was.ID), Hint: "if another run is still waiting for it, \"belfry explain RUN\" says why",
		})
	}
	if len(problems) > 0 {
		return &change.InvalidError{Problems: problems}
	}
	return nil
}

// completeOutputs adds to a request that marks a run as succeeded the outputs that the run has written itself, unless
// the user has given other values. It returns the declared outputs that still have none.
func completeOutputs(r *run.Request, j *job.Job, written map[string]string) (missing []string) {
	all := map[string]string{}
	for _, name := range j.Outputs {
		if value, ok := written[name]; ok {
			all[name] = value
		} else if _, given := r.Outputs[name]; !given {
			missing = append(missing, name)
		}
	}
	maps.Copy(all, r.Outputs)
	r.Outputs = all
	return missing
}

// outputProblems checks the outputs that a user gives for a run of j by the rules for those that a
// command writes: declared names, one line of text each, and a limited size.
func outputProblems(j *job.Job, outputs map[string]string) (ps job.Problems) {
	bytes := 0
	for name, value := range outputs {
		bytes += len(name + "=" + value)
	}
	if len(outputs) > job.MaxOutputs || bytes > job.MaxOutputBytes {
		return job.Problems{{
			Field: "outputs", Message: fmt.Sprintf("are %d, of %d bytes", len(outputs), bytes),
			Hint: fmt.Sprintf("at most %d, of %d bytes", job.MaxOutputs, job.MaxOutputBytes),
		}}
	}
	declared := "it declares none"
	if len(j.Outputs) > 0 {
		declared = "it declares " + strings.Join(j.Outputs, ", ")
	}
	for _, name := range slices.Sorted(maps.Keys(outputs)) {
		switch value := outputs[name]; {
		case !slices.Contains(j.Outputs, name):
			ps = append(ps, job.Problem{Field: "outputs", Message: fmt.Sprintf("%.63q is not an output of %s", name, j.Name), Hint: declared})
		case !utf8.ValidString(value) || strings.ContainsAny(value, "\x00\r\n"):
			ps = append(ps, job.Problem{Field: "outputs." + name, Message: "is not one line of UTF-8 text"})
		}
	}
	return ps
}
