package web

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/server/history"
)

const (
	// maxForecastJobs is the number of jobs whose due times are computed.
	maxForecastJobs = history.CatalogJobs
	// maxCounted is the number of due times that a page computes. Those of a group count once.
	maxCounted = 1_000_000
	// leastCounted is how many due times of each group are computed beyond maxCounted, so that no
	// job is missing from a list.
	leastCounted = 50
	// maxForecasts is the number of forecasts for readers with a scope that are kept.
	maxForecasts = 16
)

// forecast has the current jobs, grouped by their due times, and the values that filters offer.
type forecast struct {
	*history.Catalog

	groups   []dueGroup // without jobs that are paused indefinitely
	holds    map[string]admin.Hold
	clusters []string
	labels   []labelCount // most frequent first

	// excluding is held while calendars are asked, since these keep results.
	excluding sync.Mutex
}

// dueGroup is the jobs that have the same due times. Thousands of jobs have few schedules, so pages
// compute due times for groups.
type dueGroup struct {
	jobs []*job.Job // by name
	due  plan.Due
	// kind is empty for the due times of a schedule.
	kind admin.PendingKind
	// reason returns why a due time is skipped. It is nil if none is.
	reason func(time.Time) string
	// next returns the first due time after an instant that is not skipped, or zero.
	next func(after time.Time) time.Time
}

// labelCount is a label, as key=value, and the number of jobs that have it.
type labelCount struct {
	Label string
	Jobs  int
}

// outlook keeps the latest forecast.
type outlook struct {
	mu     sync.Mutex
	latest *forecast
	until  time.Time // it is reused until then, even if jobs change
}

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

// forecast returns the forecast of the jobs that the reader may see. It spends at most a tenth of
// the time on keeping that current.
func (s *Site) forecast(ctx context.Context) (*forecast, error) {
	v, err := s.o.History.Visibility(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	o := s.forecasts.of(v)
	o.mu.Lock()
	defer o.mu.Unlock()
	began := time.Now()
	if began.Before(o.until) {
		return o.latest, nil
	}
	var known *history.Catalog
	if o.latest != nil {
		known = o.latest.Catalog
	}
	catalog, err := s.o.History.Catalog(ctx, known, maxForecastJobs)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	if catalog != known {
		links, err := s.links(ctx)
		if err != nil {
			return nil, err
		}
		o.latest = newForecast(catalog, links.Compiler(), s.now)
	}
	o.until = began.Add(10 * time.Since(began))
	return o.latest, nil
}

func newForecast(catalog *history.Catalog, compiler *job.Compiler, now func() time.Time) *forecast {
	type timing struct {
		times      schedule.Schedule
		exclusions string
		holds      string
	}
	f := &forecast{Catalog: catalog, holds: map[string]admin.Hold{}}
	for _, one := range catalog.Jobs {
		if one.Hold != (admin.Hold{}) {
			f.holds[one.Job.Name] = one.Hold
		}
	}
	place, clusters, labels := map[timing]int{}, map[string]bool{}, map[string]int{}
	for _, one := range catalog.Jobs {
		j := one.Job
		clusters[j.Cluster] = true
		for key, value := range j.Labels {
			labels[key+"="+value]++
		}
		times, excluded, err := compiler.DueTimes(j)
		holds := admin.HoldsOf(compiler, j, f.holds)
		if holds.Indefinite() || err != nil || times == nil {
			continue
		}
		key := timing{times: *times}
		if excluded != nil {
			key.exclusions = fmt.Sprint(j.OnlyOn, j.ExceptOn, j.Blackouts, j.Follows())
		}
		if len(holds) > 0 {
			key.holds = fmt.Sprint(holds)
		}
		i, ok := place[key]
		if !ok {
			i, place[key] = len(f.groups), len(f.groups)
			f.groups = append(f.groups, f.newGroup(times, excluded, holds, now))
		}
		f.groups[i].jobs = append(f.groups[i].jobs, j)
	}
	f.clusters = slices.Sorted(maps.Keys(clusters))
	for label, jobs := range labels {
		f.labels = append(f.labels, labelCount{label, jobs})
	}
	slices.SortFunc(f.labels, func(a, b labelCount) int { return cmp.Or(b.Jobs-a.Jobs, strings.Compare(a.Label, b.Label)) })
	return f
}

func (f *forecast) newGroup(times *schedule.Schedule, excluded *job.Exclusions, holds admin.Holds, now func() time.Time) dueGroup {
	g := dueGroup{due: plan.Due{Next: times.Next}}
	g.next = func(after time.Time) time.Time {
		f.excluding.Lock()
		defer f.excluding.Unlock()
		due, _, _ := excluded.Next(times, holds.ResumeAt(after.Add(1)).Add(-1))
		for holds.Reason(due, after) != "" {
			due, _, _ = excluded.Next(times, due)
		}
		return due
	}
	if excluded != nil || len(holds) > 0 {
		g.reason = func(at time.Time) string {
			f.excluding.Lock()
			defer f.excluding.Unlock()
			if reason := excluded.Reason(at); reason != "" || len(holds) == 0 {
				return reason
			}
			return holds.Reason(at, now())
		}
		g.due.Skipped = func(at time.Time) bool { return g.reason(at) != "" }
	}
	return g
}

// of returns the groups, reduced to a job or a cluster. An empty name or cluster matches all.
func (f *forecast) of(name, cluster string) []dueGroup {
	if name+cluster == "" {
		return f.groups
	}
	var groups []dueGroup
	for _, g := range f.groups {
		all := g.jobs
		g.jobs = nil
		for _, j := range all {
			if (name == "" || j.Name == name) && (cluster == "" || j.Cluster == cluster) {
				g.jobs = append(g.jobs, j)
			}
		}
		if len(g.jobs) > 0 {
			groups = append(groups, g)
		}
	}
	return groups
}

// commonLabels returns the most frequent labels, in alphabetical order.
func (f *forecast) commonLabels(most int) []labelCount {
	labels := slices.Clone(f.labels[:min(most, len(f.labels))])
	slices.SortFunc(labels, func(a, b labelCount) int { return strings.Compare(a.Label, b.Label) })
	return labels
}

// counter holds one page to maxCounted.
type counter struct {
	counted int
	cut     bool // some due times were not counted
}

// allowed returns how many due times of the next group may be computed.
func (c *counter) allowed() int { return max(leastCounted, maxCounted-c.counted) }

// each calls visit for the due times of a group in a window, in order.
func (c *counter) each(g *dueGroup, w plan.Window, visit func(at time.Time, skipped bool)) {
	left := c.allowed()
	for at, ok := g.due.Next(w.From.Add(-1)); ok && at.Before(w.To); at, ok = g.due.Next(at) {
		if left--; left < 0 {
			c.cut = true
			return
		}
		c.counted++
		visit(at, g.due.Skipped != nil && g.due.Skipped(at))
	}
}
