package jobs

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// periodColumns is the number of columns in the chart of a period.
const periodColumns = 60

// durationPeriod is a choice of the chart of a job's durations.
type durationPeriod struct {
	listing.Option
	days int
}

func durationPeriods() []durationPeriod {
	return []durationPeriod{
		{listing.Option{Value: "", Word: "latest runs"}, 0},
		{listing.Option{Value: "24h", Word: "24 hours"}, 1},
		{listing.Option{Value: "7d", Word: "7 days"}, 7},
		{listing.Option{Value: "30d", Word: "30 days"}, 30},
		{listing.Option{Value: "90d", Word: "90 days"}, 90},
	}
}

// choosePeriod adds the choice of periods to a job's page, and replaces the chart of the latest runs
// if the reader has chosen one.
func (s Pages) choosePeriod(ctx context.Context, r *http.Request, rd site.Reader, b *jobBody) error {
	periods, l := durationPeriods(), listing.Of(r, "")
	for _, p := range periods {
		b.Periods = append(b.Periods, l.Choices("period", p.Option)...)
	}
	i := slices.IndexFunc(b.Periods, func(c listing.Choice) bool { return c.On })
	if i < 0 {
		return site.BadRequest("The period must be 24h, 7d, 30d or 90d.")
	}
	if periods[i].days == 0 {
		return nil
	}
	from := rd.Clock.Now.Add(-time.Duration(periods[i].days) * 24 * time.Hour)
	buckets, err := s.History.Stats(ctx, b.Row.Job.Job.Name, "", from, rd.Clock.Now, periodColumns)
	if err != nil {
		return fmt.Errorf("reading the durations: %w", err)
	}
	b.Chart, b.ByPeriod = charts.Period(b.Row.Job.Job.Name, buckets, rd.Clock), true
	b.Gaps, err = s.History.StatsGaps(ctx, b.Row.Job.Job.Name, "", from, rd.Clock.Now)
	return err
}
