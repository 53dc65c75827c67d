package jobs

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

const (
	// shownRunning is how many running runs a job's page puts first.
	shownRunning = 3
	// searchedRuns is how many rows the page reads to look beyond a series of skips.
	searchedRuns = 500
)

// addRunning adds the runs that have been running for longest. A run that hangs is soon behind all listed ones.
func (s Pages) addRunning(ctx context.Context, rd site.Reader, name string, b *jobBody) error {
	if b.Row.Running == 0 {
		return nil
	}
	page, err := s.History.SearchRuns(ctx, history.RunSearch{Job: name, States: []run.State{run.StateStarted}, Limit: searchedRuns})
	slices.Reverse(page.Runs)
	b.Running = summary.Runs(s.Env, page.Runs[:min(len(page.Runs), shownRunning)], rd)
	b.Usual = usualDuration(&b.Row)
	return err
}

// usualDuration says how long the runs of a job take, or returns "" if that is not known.
func usualDuration(j *history.JobRow) string {
	if expected := j.Job.Job.ExpectedDuration; expected > 0 {
		return "expected to take up to " + view.Lasting(expected)
	}
	var took []time.Duration
	for _, r := range j.Strip {
		if r.State == run.StateSucceeded && r.Duration > 0 {
			took = append(took, r.Duration)
		}
	}
	if len(took) == 0 {
		return ""
	}
	slices.Sort(took)
	return "usually takes " + view.Lasting(took[len(took)/2])
}

// addRuns adds the latest runs, with one row for each series of equal skips.
func (s Pages) addRuns(ctx context.Context, rd site.Reader, name string, b *jobBody) error {
	var page history.RunPage
	var rows []history.RunRow
	for _, limit := range []int{jobRuns, searchedRuns} {
		var err error
		page, err = s.History.SearchRuns(ctx, history.RunSearch{Job: name, WithSkips: true, Limit: limit})
		if err != nil {
			return err
		}
		rows = foldSkips(page.Runs)
		if len(rows) >= jobRuns || page.Next == "" {
			break
		}
	}
	b.Runs = summary.Runs(s.Env, rows[:min(len(rows), jobRuns)], rd)
	failed := slices.IndexFunc(b.Runs, func(r summary.Run) bool { return r.Mark.Word == string(waits.PhaseFailed) })
	if failed >= 0 && b.Row.FailuresInRow > 0 {
		b.Failure = &b.Runs[failed]
	}
	if page.Next != "" || len(b.Runs) < len(page.Runs) {
		b.MoreRuns = view.RunQuery{Job: name}.Address()
	}
	return nil
}

// foldSkips joins neighbouring due times that were skipped for the same reason. The rows are newest first.
func foldSkips(rows []history.RunRow) (folded []history.RunRow) {
	for _, r := range rows {
		folded = append(folded, r)
		if len(folded) < 2 {
			continue
		}
		last := &folded[len(folded)-2]
		newer, older := asSkip(last), asSkip(&r)
		if newer.Count == 0 || older.Count == 0 || last.Reason != r.Reason {
			continue
		}
		older.Through, older.Count = newer.Through, older.Count+newer.Count
		*last = history.RunRow{Job: r.Job, Due: r.Due, State: r.State, Reason: r.Reason, Skip: &older}
		folded = folded[:len(folded)-1]
	}
	return folded
}

// asSkip returns the due times that r has skipped. Count is zero if it is no such row, or their number is unknown.
func asSkip(r *history.RunRow) ledger.Skip {
	switch {
	case r.Skip != nil:
		return *r.Skip
	case r.State == run.StateSkipped && !r.Trigger.Manual():
		return ledger.Skip{Job: r.Job, Due: r.Due, Through: r.Due, Count: 1, Reason: r.Reason}
	}
	return ledger.Skip{}
}

// withoutSkips returns the latest runs that were not skipped. If skips have pushed some off the page, it searches again.
func (s Pages) withoutSkips(ctx context.Context, name string, page history.RunPage) ([]history.RunRow, error) {
	ran := slices.DeleteFunc(page.Runs, func(r history.RunRow) bool { return r.State == run.StateSkipped })
	if page.Next == "" || len(ran) == chartRuns {
		return ran, nil
	}
	states := []run.State{run.StateStarted, run.StateSucceeded, run.StateDead, run.StateCancelled}
	older, err := s.History.SearchRuns(ctx, history.RunSearch{Job: name, States: states, After: page.Next, Limit: chartRuns - len(ran)})
	return append(ran, older.Runs...), err
}
