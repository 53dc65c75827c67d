package runs

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// needsFlags are the flags for requests.NeedsOptions.
type needsFlags struct {
	Downstream  bool `help:"Include all jobs that depend on this one, directly or indirectly. They wait for the new results."`
	IgnoreNeeds bool `help:"Do not wait for the jobs that it depends on. The values that they usually pass to it (outputs) are not set."`
}

// latestHeld returns the latest verdict whose run is blocked, or is lost and not repaired, or else the latest
// whose run waits for its needs, or nil. The very latest due time often only waits for a run that goes well.
func latestHeld(verdicts []verdict) (held *verdict) {
	repaired := map[int64]bool{}
	for i := range slices.Backward(verdicts) { // a repair comes after the run that it repeats
		switch r := verdicts[i].Entry.Run; {
		case r == nil:
		case r.State == run.StateSucceeded || r.Marked != nil:
			repaired[r.Due.UnixNano()] = true
		case r.Blocked() || r.LostToNeeds() && !repaired[r.Due.UnixNano()]:
			return &verdicts[i]
		case held == nil && r.AwaitsNeeds():
			held = &verdicts[i]
		}
	}
	return held
}

// followChain sets the Chain of v, which may be nil, if needs hold up its run.
func followChain(ctx context.Context, from admin.Reader, v *verdict, zone *time.Location) error {
	if v == nil || v.Entry.Run == nil {
		return nil
	}
	planner, _ := from.(explain.Planner)
	c, err := explain.FollowChain(ctx, from, planner, v.Entry.Run)
	if len(c.Blockers) > 0 {
		v.Chain = c.Explained(cmdutil.ClockIn(zone))
	}
	return err
}

// findLastNeeds sets the WaitedFor of v.
func findLastNeeds(ctx context.Context, from admin.Reader, v *verdict, zone *time.Location) (err error) {
	if v.Entry.Run != nil {
		v.WaitedFor, err = explain.LastNeeds(ctx, from, v.Entry.Run, cmdutil.ClockIn(zone), render.Span)
	}
	return err
}

// printTakeOver says which backfill or repair has included a run that was already waiting. The run only has the ID of
// its job's part, which a repair does not print, so this looks for the chain while Kafka has its requests.
func printTakeOver(ctx context.Context, s *cmdutil.Session, from admin.Inspector, backfill string) {
	status, err := from.Chain(ctx, backfill)
	if err != nil {
		s.Printf("  the run was already waiting when a backfill or a repair included its due time\n")
		return
	}
	s.Printf("  the run was already waiting when the %s %.8s included its due time\n", status.Kind, status.ID)
}

func printChain(s *cmdutil.Session, c *explain.ExplainedChain, zone *time.Location) {
	s.Printf("  %s\n", render.OneLine(c.Sentence))
	if !c.Until.IsZero() {
		s.Printf("  the run is skipped if it is still waiting at %s\n", cmdutil.ClockIn(zone)(c.Until))
	}
	for _, step := range c.Steps {
		s.Printf("  %s\n", render.OneLine(step))
	}
}

// printNeeds prints the needs and the outputs of a run. def is the definition of its job, or nil.
func printNeeds(s *cmdutil.Session, r *ledger.Run, def *job.Job, zone *time.Location) {
	for _, need := range r.Needs {
		switch {
		case need.Job == "":
		case explain.NeedWasRemoved(def, &need):
			s.Printf("  needs %s: removed\n", render.OneLine(need.Job))
		case need.Due.IsZero():
			s.Printf("  needs %s: %s\n", render.OneLine(need.Job), need.Result)
		default:
			s.Printf("  depends on %s, due %s: %s\n", render.OneLine(need.Job), cmdutil.ClockIn(zone)(need.Due), need.Result)
		}
	}
	if outputs := r.Outputs(); len(outputs) > 0 {
		s.Printf("  outputs %s\n", render.OneLine(phrase.Pairs(outputs)))
	}
}

// definitionOf returns the present definition of the job of r if r has needs, or nil.
func definitionOf(ctx context.Context, from admin.Reader, r *ledger.Run) (*job.Job, error) {
	if len(r.Needs) == 0 {
		return nil, nil
	}
	found, err := from.Job(ctx, r.Job)
	if errors.As(err, new(*jobs.NotFoundError)) {
		return nil, nil
	}
	return &found.Job, err
}
