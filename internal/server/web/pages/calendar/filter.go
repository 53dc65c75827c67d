package calendar

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// maxFilteredJobs is how many jobs a part of a name selects. The past of each is read separately.
const maxFilteredJobs = 200

// selectJobs sets the jobs that the filter selects.
func (s Pages) selectJobs(ctx context.Context, b *calendarHead) error {
	name, part, err := s.JobName(ctx, b.Job)
	if err != nil || part == "" {
		b.jobs = []string{name}
		return err
	}
	b.jobs, err = s.History.JobNames(ctx, part, maxFilteredJobs+1)
	b.Cut, b.NoJob = len(b.jobs) > maxFilteredJobs, len(b.jobs) == 0
	b.jobs = b.jobs[:min(len(b.jobs), maxFilteredJobs)]
	return err
}

func (b *calendarHead) selects(name string) bool {
	return slices.Contains(b.jobs, "") || slices.Contains(b.jobs, name)
}

// calendarGroups returns all that will run at a known time in w. It lists the other pending runs in head.
func (s Pages) calendarGroups(ctx context.Context, head *calendarHead, ahead *forecast.Forecast, w plan.Window, c view.Clock) ([]forecast.Group, error) {
	q := forecast.PendingQuery{Cluster: head.Cluster, Window: w, AllTimers: true}
	if len(head.jobs) == 1 {
		q.Job = head.jobs[0]
	}
	pending, err := s.Forecasts.Pending(ctx, ahead, &q, c)
	pending.Keep(head.selects)
	head.Pending, head.Cut = pending.List(listing.PageRows), head.Cut || ahead.Cut || pending.Cut
	return append(pending.Groups, forecast.Only(ahead.Of("", head.Cluster), head.selects)...), err
}

// pastCells adds up what read returns for each selected job.
func (b *calendarHead) pastCells(read func(job string) ([]history.Hour, error)) (sum []history.Hour, err error) {
	for _, name := range b.jobs {
		cells, err := read(name)
		if err != nil {
			return nil, err
		}
		if sum == nil {
			sum = cells
			continue
		}
		for i, h := range cells {
			sum[i].Ran, sum[i].Failed, sum[i].Skipped = sum[i].Ran+h.Ran, sum[i].Failed+h.Failed, sum[i].Skipped+h.Skipped
		}
	}
	return sum, nil
}

// statsCells returns what ran in equal parts of a window.
func (s Pages) statsCells(ctx context.Context, b *calendarHead, w plan.Window, length time.Duration) ([]history.Hour, error) {
	return b.pastCells(func(job string) (cells []history.Hour, err error) {
		buckets, err := s.History.Stats(ctx, job, b.Cluster, w.From, w.To, int(w.To.Sub(w.From)/length))
		for i := range buckets {
			c := &buckets[i]
			cells = append(cells, history.Hour{At: c.From, Ran: c.Succeeded + c.Failed + c.Other, Failed: c.Failed, Skipped: c.Skipped})
		}
		return cells, err
	})
}
