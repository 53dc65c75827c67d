package runs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// maxOutputsSearched is the number of runs whose output --text searches. Each takes a request. They are
// chosen among the latest maxTextCandidates, of which some have not started.
const maxOutputsSearched, maxTextCandidates = 100, 2000

// runFilters are the filters of the page Runs, as flags.
type runFilters struct {
	Names []string `arg:"" optional:"" name:"jobs" help:"Only runs of these jobs: names, or patterns such as 'etl/*'."`
	Job   string   `placeholder:"NAME" help:"Only runs of this job."`
	State []string `placeholder:"STATE" help:"Only runs in these states: ${states}."`
	cmdutil.LabelFlag
	runs.Conditions
	Text  string           `placeholder:"TEXT" help:"Only runs with this text in their output."`
	Since cmdutil.Age      `default:"24h" help:"How far back to look: a duration, or a local time such as yesterday. A job's running runs, and the unfinished runs that --state selects, are shown however old they are."`
	From  cmdutil.TimeFlag `placeholder:"TIME" help:"Only runs due at this local time or later, instead of --since."`
	To    cmdutil.TimeFlag `placeholder:"TIME" help:"Only runs due before this local time. A date without a time includes that whole day."`
}

// runSearch finds the runs that runFilters select. Backends apply all of them but --text.
type runSearch struct {
	filter runs.Filter
	text   string
	period string // the end of a sentence
}

// search checks the flags, and returns their search at now.
func (f *runFilters) search(now time.Time) (*runSearch, error) {
	q := &runSearch{text: f.Text, period: f.Since.Phrase()}
	q.filter = runs.Filter{Conditions: f.Conditions}
	names := f.Names
	if f.Job != "" {
		names = append(slices.Clone(names), f.Job)
	}
	var err error
	if q.filter.Jobs, err = f.Selector(names...); err != nil {
		return nil, err
	}
	if len(names) == 1 && !jobs.IsPattern(names[0]) {
		q.filter.Job, q.filter.Jobs.Names = names[0], nil
	}
	if q.filter.States, err = runs.ParseStates(f.State...); err != nil {
		return nil, cmdutil.UsageError(fmt.Errorf("--state: %w", err))
	}
	due, err := cmdutil.WindowOf(f.From, f.To, time.Local, now)
	if err != nil {
		return nil, err
	}
	q.filter.DueFrom, q.filter.DueBefore = due.From, due.To
	findsChildren := f.Worker != "" || f.Text != "" || f.ExitCode != "" // a parent has none of these
	if findsChildren && f.Host == "" {
		q.filter.Host = runs.AllHosts
	}
	q.filter.Since = f.Since.Before(now)
	if due == (plan.Window{}) {
		return q, nil
	}
	from := cmp.Or(due.From, f.Since.Before(instant.Earliest(due.To, now)))
	q.filter.Since = instant.Earliest(from, now).Add(-dead.ClockMargin) // runs are dispatched before they are due
	q.period = fmt.Sprintf("due from %s to %s", render.When(from), render.When(cmp.Or(due.To, now)))
	return q, nil
}

// find returns the latest matching runs: at most limit, or all if that is 0.
func (q *runSearch) find(ctx context.Context, s *cmdutil.Session, k *admin.Backend, limit int) ([]ledger.Run, error) {
	filter := q.filter
	if q.text == "" {
		filter.Limit = limit
		return readRuns(ctx, s, k.Reader, filter)
	}
	filter.Limit = maxTextCandidates
	runs, err := readRuns(ctx, s, k.Reader, filter)
	if err != nil {
		return nil, err
	}
	return withOutput(ctx, s, k.Reader, runs, q.text, limit)
}

// readRuns asks a backend for runs, and says what it could not return.
func readRuns(ctx context.Context, s *cmdutil.Session, from admin.Reader, f runs.Filter) ([]ledger.Run, error) {
	var gone error
	if f.Job != "" {
		if _, gone = from.Job(ctx, f.Job); gone != nil && !errors.As(gone, new(*jobs.NotFoundError)) {
			return nil, gone
		}
	}
	hasNoLabels := gone != nil && len(f.Jobs.Labels) > 0
	if hasNoLabels { // but only a job that is not known at all is an error
		f.Jobs.Labels, f.Limit = nil, 1
	}
	found, err := from.Runs(ctx, f)
	switch {
	case err != nil:
		return nil, err
	case gone != nil && !found.Known:
		return nil, gone
	case hasNoLabels:
		s.Note("job %s no longer exists, so --label does not match its old runs", f.Job)
		return []ledger.Run{}, nil
	case gone != nil:
		s.Note("job %s no longer exists; these are its old runs", f.Job)
	}
	if found.Dropped > 0 {
		s.Note("the %d oldest runs are left out; use --job or --since to see them", found.Dropped)
	}
	return found.Runs, nil
}

// withOutput returns the first runs whose output contains text: at most limit, or all if that is 0.
func withOutput(ctx context.Context, s *cmdutil.Session, k admin.Inspector, all []ledger.Run, text string, limit int) ([]ledger.Run, error) {
	hasOlder := len(all) == maxTextCandidates
	all = slices.DeleteFunc(all, func(r ledger.Run) bool {
		return r.IsParent() || !slices.ContainsFunc(r.Attempts, func(a ledger.Attempt) bool { return !a.StartedAt.IsZero() })
	})
	s.Progress.Say("searching the output")
	found := []ledger.Run{}
	var cut, expired []string
	searched := min(len(all), maxOutputsSearched)
	wantsMore := func() bool { return limit <= 0 || len(found) < limit }
	for i := 0; i < searched && wantsMore(); i++ {
		result, err := searchOutput(ctx, k, runs.OutputRefOf(&all[i]), text)
		if err != nil {
			return nil, err
		}
		allExpired := !result.start.Seen && output.WroteOutput(&all[i])
		switch {
		case result.found:
			found = append(found, all[i])
		case allExpired, result.start.Expired:
			expired = append(expired, render.Short(all[i].ID))
		case result.cut:
			cut = append(cut, render.Short(all[i].ID))
		}
	}
	switch {
	case !wantsMore():
	case hasOlder:
		s.Note("--text searched the latest %d runs; add filters to search others", searched)
	case searched < len(all):
		s.Note("--text searched the latest %d of %d runs; add filters to search others", searched, len(all))
	}
	if len(expired) > 0 {
		s.Note("Kafka does not have all the output of %s, so --text could not search all of it", run.JobList(expired))
	}
	if len(cut) > 0 {
		s.Note("there may be more matches: only a part of the output of these runs is stored, so --text could not search all of it: %s", run.JobList(cut))
	}
	return found, nil
}

// searchResult says whether an output contains a text, and whether a part of the output was not kept.
type searchResult struct {
	found, cut bool
	start      output.LogStart
}

// searchOutput looks for text in the output of a run, ignoring case.
func searchOutput(ctx context.Context, k admin.Inspector, r runs.Ref, text string) (result searchResult, err error) {
	want := bytes.ToLower([]byte(text))
	tails := map[string][]byte{} // by stream, for a text that spans records
	err = k.Output(ctx, r, 0, func(o run.Output) error {
		result.start.Add(&o)
		data := append(tails[o.Stream], o.Data...)
		result.found = result.found || bytes.Contains(bytes.ToLower(data), want)
		result.cut = result.cut || o.CutBytes > 0
		tails[o.Stream] = data[max(0, len(data)-len(text)):]
		return nil
	})
	return result, err
}
