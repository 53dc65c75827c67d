package web

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/server/history"
)

const (
	// maxForecastJobs is the number of jobs whose due times are computed.
	maxForecastJobs = 20_000
	// forecastSpan is how far ahead due times are listed, and maxFires how many.
	forecastSpan = 2 * time.Hour
	maxFires     = 50_000
	// forecastFor is how long a forecast is reused at least.
	forecastFor = 15 * time.Second
)

// dueJob is a current job and when it is due.
type dueJob struct {
	def    job.Job
	paused bool
	due    plan.Due // zero for a job without due times, or with an invalid schedule
	// reason returns why a due time is not run. It is nil if the job has no
	// calendars or blackouts. Several pages may call it at a time.
	reason func(time.Time) string
	zone   *time.Location
}

// fire is a due time to come.
type fire struct {
	At  time.Time
	Job *dueJob
}

// forecast holds the due times to come, computed at one moment.
type forecast struct {
	at    time.Time
	jobs  []*dueJob
	fires []fire // of the next forecastSpan, in order

	// cutJobs and cutFires say that there were more than are looked at.
	cutJobs, cutFires bool

	// excluding is held while calendars are asked, since these keep results.
	excluding sync.Mutex
}

// outlook keeps the latest forecast.
type outlook struct {
	mu     sync.Mutex
	latest *forecast
	took   time.Duration
}

// maxForecasts is the number of forecasts for readers with a scope that are kept.
const maxForecasts = 16

// forecastCache has the outlook of readers without a scope, and one for each Visibility, which
// is replaced when a job changes.
type forecastCache struct {
	whole  outlook
	mu     sync.Mutex
	scoped map[*history.Visibility]*outlook
}

func (c *forecastCache) of(v *history.Visibility) *outlook {
	if v == nil {
		return &c.whole
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.scoped[v] == nil {
		if c.scoped == nil || len(c.scoped) >= maxForecasts {
			c.scoped = map[*history.Visibility]*outlook{}
		}
		c.scoped[v] = &outlook{}
	}
	return c.scoped[v]
}

// forecast returns the current forecast of the jobs that the reader may see. The longer one
// takes to compute, the longer it is reused.
func (s *Site) forecast(ctx context.Context) (*forecast, error) {
	v, err := s.o.History.Visibility(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	o := s.forecasts.of(v)
	o.mu.Lock()
	defer o.mu.Unlock()
	now := s.now()
	if o.latest != nil && now.Sub(o.latest.at) < max(forecastFor, 20*o.took) && !now.Before(o.latest.at) {
		return o.latest, nil
	}
	began := time.Now()
	f, err := s.newForecast(ctx, now)
	if err != nil {
		return nil, err
	}
	o.latest, o.took = f, time.Since(began)
	return f, nil
}

func (s *Site) newForecast(ctx context.Context, now time.Time) (*forecast, error) {
	f := &forecast{at: now}
	filter := history.JobSearch{Limit: 500}
	links, err := s.links(ctx)
	if err != nil {
		return nil, err
	}
	compiler := links.Compiler()
	for {
		page, err := s.o.History.SearchJobs(ctx, filter, now)
		if err != nil {
			return nil, fmt.Errorf("reading the jobs: %w", err)
		}
		for i := range page.Jobs {
			f.jobs = append(f.jobs, dueOf(&page.Jobs[i], compiler, &f.excluding))
		}
		if page.Next == "" {
			break
		}
		if len(f.jobs) >= maxForecastJobs {
			f.cutJobs = true
			break
		}
		filter.After = page.Next
	}
	f.list(now)
	return f, nil
}

// dueOf compiles a job. One that does not compile is never due. Jobs that share
// a compiler need the same lock.
func dueOf(row *history.JobRow, compiler *job.Compiler, excluding *sync.Mutex) *dueJob {
	d := &dueJob{def: row.Job.Job, paused: row.Paused || row.Aside != "" || row.Job.Job.Paused, zone: time.UTC}
	compiled, excluded, err := compiler.DueTimes(&d.def)
	if err != nil || compiled == nil {
		return d
	}
	d.zone = compiled.Location()
	d.due.Next = compiled.Next
	if excluded != nil {
		d.reason = func(at time.Time) string {
			excluding.Lock()
			defer excluding.Unlock()
			return excluded.Reason(at)
		}
		d.due.Skipped = func(at time.Time) bool { return d.reason(at) != "" }
	}
	return d
}

// list computes the due times of the next forecastSpan.
func (f *forecast) list(now time.Time) {
	for _, j := range f.jobs {
		if j.paused || j.due.Next == nil {
			continue
		}
		if f.cutFires {
			break
		}
		for at, ok := j.due.Next(now); ok && at.Before(now.Add(forecastSpan)); at, ok = j.due.Next(at) {
			if j.due.Skipped != nil && j.due.Skipped(at) {
				continue
			}
			if f.fires = append(f.fires, fire{at, j}); len(f.fires) >= maxFires {
				f.cutFires = true
				break
			}
		}
	}
	slices.SortStableFunc(f.fires, func(a, b fire) int {
		return cmp.Or(a.At.Compare(b.At), strings.Compare(a.Job.def.Name, b.Job.def.Name))
	})
}

// soon returns the due times after now and up to span later.
func (f *forecast) soon(rd reader, span time.Duration) []fire {
	var fires []fire
	for _, one := range f.fires {
		if one.At.After(rd.clock.now) && !one.At.After(rd.clock.now.Add(span)) {
			fires = append(fires, one)
		}
	}
	return fires
}
