package runs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/waits"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// ListCmd is "belfry runs".
type ListCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	runFilters
	Limit int `short:"n" default:"20" help:"Show at most this many runs (the most recent); 0 shows all."`
}

func (ListCmd) Help() string {
	return "Examples:\n\n    belfry runs\n    belfry runs backup --state failed,skipped --since 7d\n" +
		"    belfry runs --label team=data --from \"yesterday 02:00\" --to 03:00\n    belfry runs --worker worker-b -o json"
}

// Run lists runs.
func (c *ListCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	now := time.Now()
	search, err := c.search(now)
	if err != nil {
		return err
	}
	search.filter.Brief = c.Output != "json"
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	runs, err := search.find(ctx, s, k, cmdutil.OneMore(c.Limit))
	if err != nil {
		return err
	}
	if c.Limit > 0 && len(runs) > c.Limit {
		runs = runs[:c.Limit]
		defer s.CutNote(c.Limit, "runs", "-n 0 shows all")
	}
	waits, err := explain.FindWaits(ctx, k.Reader, runs, now)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return s.PrintJSON(waits.With(runs))
	}
	if s.OutTTY && slices.Contains(c.State, string(run.StateWaiting)) {
		defer s.Note("--state unstarted also shows the runs that wait for a slot")
	}
	return s.Table(runsTable(runs, waits, now), "no matching runs "+search.period)
}

func runsTable(all []ledger.Run, found waits.ByRun, now time.Time) *render.Table {
	t := render.NewTable("RUN", "JOB", "DUE", "STATE", "ATTEMPT", "WORKER", "LATE", "TOOK", "EXIT", "TIMER", "WHY…")
	t.Minor("EXIT", "ATTEMPT", "LATE", "WORKER", "TOOK")
	for i := range all {
		r := &all[i]
		a, tried := r.Last()
		attempt, late, took := "-", "-", "-"
		if tried {
			attempt = fmt.Sprint(a.Number)
		}
		if d, ok := r.LatenessOf(a); ok {
			late = render.Span(d)
		}
		if o := a.Outcome; o != nil && !o.StartedAt.IsZero() {
			took = render.Span(o.Duration())
		}
		why := cmp.Or(explain.NeedsText(r, render.When), found[r.ID].String(), render.WhyCell(r.Reason, a.Outcome))
		t.Add(render.RunCell(r.ID), r.Job, r.Due, render.Wording{Piped: r.State, Shown: waits.ShownPhase(r, now).Given(found[r.ID])}, attempt, render.OrDash(cmp.Or(a.Worker, r.Host, runs.HostsText(len(r.Hosts)))), late, took, render.Exit(a.Outcome), render.OrDash(r.TimerKey), why)
	}
	t.ExtraIfUsed("TIMER")
	return t
}

// fate says how a run ended, as in "report failed (run 2c375471, 2 attempts): exit code 1".
func fate(s *cmdutil.Session, r *ledger.Run) string {
	details := []string{"run " + render.Short(r.ID)}
	result := waits.StateWord(r.State)
	if state := cmdutil.StateWord(r.State, s.ErrTTY); state != result {
		details = append(details, "state "+state)
	}
	last, _ := r.Last()
	because := run.Why(r.Reason, last.Outcome)
	switch {
	case r.HostResults != nil:
		details = append(details, fmt.Sprintf("success on %d of %s", r.HostResults.Succeeded, cmdutil.Counted(r.HostResults.Total(), "host")))
	case omitsExit(because, last.Outcome):
		details = append(details, exitPhrase(last.Outcome))
	}
	if len(r.Attempts) > 1 {
		details = append(details, cmdutil.Counted(len(r.Attempts), "attempt"))
	}
	text := fmt.Sprintf("%s %s (%s)", r.Job, result, strings.Join(details, ", "))
	if because != "" {
		text += ": " + because
	}
	return render.OneLine(text)
}

// omitsExit reports whether o has an exit code or a status that the explanation does not name.
func omitsExit(explanation string, o *run.Outcome) bool {
	if o == nil || o.StartFailure != "" {
		return false
	}
	ending := run.Ending(o)
	return !strings.Contains(explanation, ending) || !strings.Contains(ending, o.Exit())
}

// exitPhrase returns "exit 1", a signal, or a status such as "HTTP 503".
func exitPhrase(o *run.Outcome) string {
	if o.Status != "" || o.Signal != "" {
		return render.Exit(o)
	}
	return "exit " + render.Exit(o)
}
