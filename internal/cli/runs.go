package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

type runsCmd struct {
	backendFlags
	answer
	Job   string   `placeholder:"NAME" help:"Only runs of this job (faster)."`
	State []string `placeholder:"STATE" help:"Only runs in these states: ${states}."`
	Limit int      `short:"n" default:"20" help:"Show at most this many runs, the latest ones; 0 shows all."`
	Since age      `default:"24h" help:"How far back to look. With --job or --state running, runs that are still running are shown however old they are."`
}

func (runsCmd) Help() string {
	return "Examples:\n\n    belfry runs\n    belfry runs --job backup --state dead,skipped --since 168h\n    belfry runs -o json"
}

// Validate is called by kong.
func (c *runsCmd) Validate() error {
	if _, err := admin.ParseStates(c.State...); err != nil {
		return fmt.Errorf("--state: %w", err)
	}
	return nil
}

// Run lists runs.
func (c *runsCmd) Run(ctx context.Context, s *session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	var gone error
	if c.Job != "" {
		if _, gone = k.Job(ctx, c.Job); gone != nil && !errors.As(gone, new(*admin.NoJobError)) {
			return gone
		}
	}
	states, _ := admin.ParseStates(c.State...) // Validate has checked them
	found, err := k.Runs(ctx, admin.RunFilter{Job: c.Job, States: states, Since: c.Since.before(time.Now()), Limit: c.Limit})
	switch {
	case err != nil:
		return err
	case gone != nil && !found.Known:
		return gone
	case gone != nil:
		s.note("job %s no longer exists; these are its old runs", c.Job)
	}
	if found.Dropped > 0 {
		s.note("the %d oldest runs are left out; use --job or --since to see them", found.Dropped)
	}
	if c.Output == "json" {
		return s.asJSON(found.Runs)
	}
	t := newTable("RUN", "JOB…", "DUE", "STATE", "ATTEMPT", "WORKER…", "LATE", "TOOK", "EXIT", "WHY…")
	for _, r := range found.Runs {
		t.add(runRow(&r)...)
	}
	return s.table(t, fmt.Sprintf("there are no such runs in the last %s", c.Since))
}

func runRow(r *ledger.Run) []string {
	row := []string{short(r.ID), r.Job, when(r.Due), string(r.State), "-", "-", "-", "-", "-", "-"}
	a, ok := r.Last()
	row[9] = whyCell(r.Reason, a.Outcome)
	if text := admin.NeedsText(r, when); text != "" {
		row[9] = text
	}
	if !ok {
		return row
	}
	row[4], row[5], row[8] = fmt.Sprint(a.Number), orDash(a.Worker), exit(a.Outcome)
	if late, ok := a.Lateness(); ok {
		row[6] = span(late)
	}
	if a.Outcome != nil && !a.Outcome.StartedAt.IsZero() {
		row[7] = span(a.Outcome.EndedAt.Sub(a.Outcome.StartedAt))
	}
	return row
}

// fate says in a few words how a run ended.
func fate(r *ledger.Run) string {
	text := fmt.Sprintf("%s of %s ended: %s", short(r.ID), r.Job, r.State)
	a, ok := r.Last()
	switch {
	case ok && a.Outcome != nil && a.Outcome.StartFailure == "":
		text += fmt.Sprintf(", %s after %s", exitPhrase(a.Outcome), attempts(len(r.Attempts)))
	case ok:
		text += ", after " + attempts(len(r.Attempts))
	}
	if because := run.Why(r.Reason, a.Outcome); because != "" {
		text += " (" + because + ")"
	}
	return oneLine(text)
}

// exitPhrase returns "exit 1", or a status such as "HTTP 503".
func exitPhrase(o *run.Outcome) string {
	if o.Status != "" {
		return exit(o)
	}
	return "exit " + exit(o)
}

func attempts(n int) string {
	if n == 1 {
		return "1 attempt"
	}
	return fmt.Sprintf("%d attempts", n)
}
