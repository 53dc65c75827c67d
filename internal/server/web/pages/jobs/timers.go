package jobs

import (
	"context"
	"fmt"
	"net/http"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// listedTimers is the number of timers on a page.
const listedTimers = 50

// maxLiveTimers is the number of pending timers up to which the page is live. Each update goes through all of them.
const maxLiveTimers = 10_000

// timersBody is the page of a job's timers.
type timersBody struct {
	Job, Key string
	Total    int
	Rows     []timerRow
	List     listing.List
	Keyed    bool // the job takes timers with keys of the reader's choice
}

type timerRow struct {
	Key, State, Params string
	At                 view.Moment
	Story              []timerStep
	Pending            bool
}

type timerStep struct {
	Time view.Moment
	Text string
	Run  run.ID
}

// Timers lists the pending timers of a job, or all whose keys begin with the query's key.
func (s Pages) Timers(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	b := timersBody{Job: r.PathValue("name"), Key: r.URL.Query().Get("key"), List: listing.Of(r, "")}
	page := site.Frame{Page: "timers", Title: "Timers of " + b.Job, Nav: "/jobs", Body: &b}
	j, err := s.History.JobRow(ctx, b.Job, rd.Clock.Now) // it checks the scope
	if err != nil || s.Direct == nil {
		return page, err
	}
	if j.PendingTimers <= maxLiveTimers {
		page.Live, page.Poll = "job="+b.Job, 5
	}
	b.Keyed = j.Job.Job.Timers != nil
	v, err := s.History.Visibility(ctx)
	if err != nil {
		return page, err
	}
	f := timers.Filter{Job: b.Job, Prefix: b.Key, After: r.URL.Query().Get("after"), Limit: listedTimers, Visible: v.At}
	if b.Key == "" {
		f.State = timer.StatePending
	} else if r.URL.Query().Has("exact") {
		f.Key = b.Key
	}
	list, err := s.Direct.Timers(ctx, f)
	if err != nil {
		return page, fmt.Errorf("reading the timers of %s: %w", b.Job, err)
	}
	b.Total = list.Total
	b.List.Continues(list.Next)
	for _, t := range list.Timers {
		row := timerRow{Key: t.Key, State: string(t.State), Params: phrase.Pairs(t.Params), At: rd.Clock.Moment(t.At), Pending: t.State == timer.StatePending}
		for _, c := range t.Story {
			row.Story = append(row.Story, timerStep{rd.Clock.Moment(c.Time), c.Text(rd.Clock.Short), c.Run})
		}
		b.Rows = append(b.Rows, row)
	}
	return page, nil
}
