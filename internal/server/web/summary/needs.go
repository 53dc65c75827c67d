package summary

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// MissingMark returns the mark of a needed job without a definition. A reader with a scope cannot
// tell it from a hidden one.
func MissingMark(rd site.Reader) view.Mark {
	if rd.Who.Scope.Whole() {
		return view.Mark{Tone: view.Bad, Word: "missing"}
	}
	return view.Mark{Tone: view.Neutral, Word: "missing or hidden"}
}

// NeedLabel returns the settings of a need that are not the defaults.
func NeedLabel(n job.Need) string {
	var parts []string
	if n.Result() != job.OnSuccess {
		parts = append(parts, "on: "+string(n.On))
	}
	if n.Match == job.MatchAll {
		parts = append(parts, "match: "+string(n.Match))
	}
	return strings.Join(parts, ", ")
}

// ChainNote says why a run waits for its needs or was skipped because of one. It is zero for other runs.
type ChainNote struct {
	Text   string
	Until  view.Moment
	Advice []forms.Advice
	Cause  explain.Blocker
	Rerun  *Rerun // may be nil
}

// ChainOf follows the dependencies of a run to the cause of its wait or skip.
func ChainOf(ctx context.Context, s *site.Env, r *ledger.Run, rd site.Reader) (ChainNote, error) {
	var planner explain.Planner
	if s.Writer != nil {
		planner = explain.BoundedPlanner(s.Writer(rd.Author().For(access.Operator)))
	}
	chain, err := explain.FollowChain(ctx, s.Reader, planner, r)
	if err != nil {
		return ChainNote{}, fmt.Errorf("following the needs of run %s: %w", r.ID, err)
	}
	if len(chain.Blockers) == 0 {
		return ChainNote{}, nil
	}
	c := rd.Clock
	note := ChainNote{Text: chain.Text(c.Short), Until: c.Moment(chain.Until), Cause: chain.Blockers[len(chain.Blockers)-1]}
	if rerun := rerunOfChain(&chain); rerun != nil && rd.OperatesRun(string(rerun.Run)) {
		note.Rerun = rerun
	}
	for _, remedy := range chain.Advice() {
		note.Advice = append(note.Advice, forms.AdviceOf(s, remedy, rd, "/runs/"+string(r.ID)))
	}
	return note, nil
}

// Rerun is the button that runs a failed run again, on its own page or on that of a run that it
// holds up.
type Rerun struct {
	Run          run.ID
	Action       string
	Label, Title string
}

// RerunFrom returns the button for a failed run. skipped says that its dependants have stopped waiting.
func RerunFrom(job string, id run.ID, skipped bool) *Rerun {
	b := &Rerun{id, forms.RequeueDead, "Run again from " + job, "Runs " + job + " again for the same due time. The jobs that wait for it continue."}
	if skipped {
		b.Action, b.Title = forms.RerunDownstream, "Runs "+job+" and all jobs downstream again for the same due time."
	}
	return b
}

// rerunOfChain returns the button for a run that a dead run holds up, or nil if no single request
// would make it run.
func rerunOfChain(c *explain.Chain) *Rerun {
	if len(c.Blockers) == 0 {
		return nil
	}
	cause := &c.Blockers[len(c.Blockers)-1]
	skipped := slices.ContainsFunc(c.Blockers, func(b explain.Blocker) bool { return b.Skip != "" })
	if cause.Result != run.ResultFailed || cause.State != run.StateDead || cause.Repeat != nil || c.Repeat != nil || skipped && !cause.Due.Equal(c.Due) {
		return nil
	}
	return RerunFrom(cause.Job, cause.Run, skipped)
}
