package jobs

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// offersRepair reports whether a job has failed or is held up. An open dead letter counts too, because a
// later success does not repair its due time. If no job needs its due times, one new run is usually enough.
func (s Pages) offersRepair(ctx context.Context, b *jobBody) (bool, error) {
	def := &b.Row.Job.Job
	dueTimesMatter := len(b.Links.Dependants) > 0 || def.DependsOnPast || b.Row.Blocked != nil
	if !b.Operates || !dueTimesMatter {
		return false, nil
	}
	letter, err := s.Reader.DeadLetters(ctx, dead.Filter{Job: def.Name, OnlyRuns: true, Waiting: true, WithoutDeletedJobs: true, Page: paging.Page{Limit: 1}})
	return b.Row.FailuresInRow > 0 || b.Row.Blocked != nil || len(letter.Letters) > 0, err
}

// backfillRow is how a backfill stands.
type backfillRow struct {
	ID       string
	Chain    *run.Chain
	From, To view.Moment
	At       view.Moment
	By       string
	Mark     view.Mark
	Begun    int
	Words    string
	Params   string
	Open     bool // it can be paused or cancelled
	Paused   bool
}

// backfillRow describes a backfill. Unless all of its runs have succeeded, they say more than its last report does.
func (s Pages) backfillRow(ctx context.Context, job string, p run.Progress, c view.Clock) (row backfillRow, err error) {
	mayHaveChanged := p.Phase == run.PhaseRunning || p.Phase == run.PhasePaused || p.Succeeded < p.Begun
	waiting := 0
	if mayHaveChanged {
		p, waiting, err = s.History.CountBackfill(ctx, job, p)
	}
	if err != nil {
		return row, fmt.Errorf("counting the runs of a backfill of %s: %w", job, err)
	}
	row = backfillRowOf(&p, c)
	if waiting > 0 {
		row.Words += fmt.Sprintf(", %d waiting in a later repair or backfill", waiting)
	}
	return row, nil
}

func backfillRowOf(p *run.Progress, c view.Clock) backfillRow {
	row := backfillRow{
		ID: p.ID, Chain: p.Chain, From: c.Moment(p.From), To: c.Moment(p.To), At: c.Moment(p.At), By: p.By, Begun: p.Begun, Params: phrase.Pairs(p.Params),
		Words: fmt.Sprintf("%s started, %d succeeded", view.Counted(p.Begun, "run"), p.Succeeded),
	}
	if p.Failed > 0 {
		row.Words += fmt.Sprintf(", %d failed", p.Failed)
	}
	if p.Other > 0 {
		row.Words += fmt.Sprintf(", %d cancelled or skipped", p.Other)
	}
	switch p.Phase {
	case run.PhaseRunning:
		row.Mark, row.Open = view.Mark{Tone: view.Busy, Word: "running"}, true
	case run.PhasePaused:
		row.Mark, row.Open, row.Paused = view.Mark{Tone: view.Neutral, Word: "paused"}, true, true
	case run.PhaseCancelled:
		row.Mark = view.Mark{Tone: view.Neutral, Word: "cancelled"}
	case run.PhaseDone:
		row.Mark = view.Mark{Tone: view.Good, Word: "done"}
		if p.Failed > 0 {
			row.Mark.Tone = view.Bad
		}
	}
	return row
}
