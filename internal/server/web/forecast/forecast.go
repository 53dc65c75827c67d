package forecast

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/server/history"
)

const (
	// MaxJobs is the number of jobs whose due times are computed.
	MaxJobs = history.CatalogJobs
	// maxCounted is the number of due times that a page computes. Those of a group count once.
	maxCounted = 1_000_000
	// leastCounted is how many due times of each group are computed beyond maxCounted, so that no
	// job is missing from a list.
	leastCounted = 50
	// maxForecasts is the number of forecasts for readers with a scope that are kept.
	maxForecasts = 16
)

// Forecast has the current jobs, grouped by their due times, and the values that filters offer.
type Forecast struct {
	*history.Catalog

	Groups []Group // without jobs that are paused or held indefinitely, and without the due times in a hold
	// stopped has the jobs with due times that Groups leaves out.
	stopped   []stoppedJob
	holds     map[string][]jobstate.NamedHold
	omissions map[string]jobs.Omission
	Clusters  []string
	Labels    []LabelCount // most frequent first

	// excluding is held while calendars are asked, since these keep results.
	excluding sync.Mutex
}

// Group is the jobs that have the same due times. Thousands of jobs have few schedules, so pages
// compute due times for groups.
type Group struct {
	Jobs []*job.Job // by name
	due  plan.Due
	// Kind is empty for the due times of a schedule.
	Kind jobs.PendingKind
	// Reason returns why a due time is skipped. It is nil if none is.
	Reason func(time.Time) string
	// next returns the first due time after an instant that is not skipped, or zero.
	next func(after time.Time) time.Time
}

// LabelCount is a label, as key=value, and the number of jobs that have it.
type LabelCount struct {
	Label string
	Jobs  int
}

// outlook keeps the latest forecast.
type outlook struct {
	mu     sync.Mutex
	latest *Forecast
	until  time.Time // it is reused until then, even if jobs change
}

// Source computes forecasts. It keeps the one of readers without a scope, and one for each
// Visibility, which is replaced when a job changes.
type Source struct {
	History *history.DB
	Direct  *direct.Reader // may be nil
	Now     func() time.Time
	// Reuse is how long a forecast is reused even if jobs change, as a multiple of the time that it took.
	Reuse int

	whole  outlook
	mu     sync.Mutex
	scoped map[*history.Visibility]*outlook
}

func (s *Source) outlookOf(v *history.Visibility) *outlook {
	if v == nil {
		return &s.whole
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.scoped[v] == nil {
		if s.scoped == nil || len(s.scoped) >= maxForecasts {
			s.scoped = map[*history.Visibility]*outlook{}
		}
		s.scoped[v] = &outlook{}
	}
	return s.scoped[v]
}

// Current returns the forecast of the jobs that the reader may see.
func (s *Source) Current(ctx context.Context) (*Forecast, error) {
	v, err := s.History.Visibility(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	o := s.outlookOf(v)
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
	catalog, err := s.History.Catalog(ctx, known, MaxJobs)
	if err != nil {
		return nil, fmt.Errorf("reading the jobs: %w", err)
	}
	if catalog != known {
		links, err := s.History.Links(ctx)
		if err != nil {
			return nil, fmt.Errorf("reading the needs of jobs: %w", err)
		}
		o.latest = newForecast(catalog, links.Compiler(), s.Now)
	}
	o.until = began.Add(time.Duration(s.Reuse) * time.Since(began))
	return o.latest, nil
}

func newForecast(catalog *history.Catalog, compiler *job.Compiler, now func() time.Time) *Forecast {
	type timing struct {
		times      schedule.Schedule
		exclusions string
		omissions  string
		heldUntil  time.Time
	}
	f := &Forecast{Catalog: catalog, omissions: map[string]jobs.Omission{}, holds: map[string][]jobstate.NamedHold{}}
	for _, one := range catalog.Jobs {
		if one.Omission != (jobs.Omission{}) {
			f.omissions[one.Job.Name] = one.Omission
		}
		if len(one.Holds) > 0 {
			f.holds[one.Job.Name] = one.Holds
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
		omissions := jobs.OmissionsOf(compiler, j, f.omissions)
		if err != nil || times == nil {
			continue
		}
		held := f.holdOf(append([]*job.Job{j}, compiler.Followed(j)...)...)
		if omissions.Indefinite() || held.exists {
			f.stopped = append(f.stopped, stoppedJob{job: j, paused: omissions.Indefinite(), hold: held})
		}
		if omissions.Indefinite() || held.indefinite() {
			continue
		}
		key := timing{times: *times, heldUntil: held.until}
		if excluded != nil {
			key.exclusions = fmt.Sprint(j.OnlyOn, j.ExceptOn, j.Blackouts, j.Follows())
		}
		if len(omissions) > 0 {
			key.omissions = fmt.Sprint(omissions)
		}
		i, ok := place[key]
		if !ok {
			i, place[key] = len(f.Groups), len(f.Groups)
			f.Groups = append(f.Groups, f.newGroup(times, excluded, omissions, now).from(held.until))
		}
		f.Groups[i].Jobs = append(f.Groups[i].Jobs, j)
	}
	f.Clusters = slices.Sorted(maps.Keys(clusters))
	for label, all := range labels {
		f.Labels = append(f.Labels, LabelCount{label, all})
	}
	slices.SortFunc(f.Labels, func(a, b LabelCount) int { return cmp.Or(b.Jobs-a.Jobs, strings.Compare(a.Label, b.Label)) })
	return f
}

func (f *Forecast) newGroup(times *schedule.Schedule, excluded *job.Exclusions, omissions jobs.Omissions, now func() time.Time) Group {
	g := Group{due: plan.Due{Next: times.Next}}
	g.next = func(after time.Time) time.Time {
		f.excluding.Lock()
		defer f.excluding.Unlock()
		return omissions.Next(past.DueTimes{Schedule: times, Except: excluded}, after)
	}
	if excluded != nil || len(omissions) > 0 {
		g.Reason = func(at time.Time) string {
			f.excluding.Lock()
			defer f.excluding.Unlock()
			if reason := excluded.Reason(at); reason != "" || len(omissions) == 0 {
				return reason
			}
			return omissions.Reason(at, now())
		}
		g.due.Skipped = func(at time.Time) bool { return g.Reason(at) != "" }
	}
	return g
}

// Of returns the groups, reduced to a job or a cluster. An empty name or cluster matches all.
func (f *Forecast) Of(name, cluster string) []Group {
	if name+cluster == "" {
		return f.Groups
	}
	return matching(f.Groups, func(j *job.Job) bool {
		return (name == "" || j.Name == name) && (cluster == "" || j.Cluster == cluster)
	})
}

// Only returns the groups with the jobs whose names are selected.
func Only(groups []Group, selects func(name string) bool) []Group {
	return matching(groups, func(j *job.Job) bool { return selects(j.Name) })
}

func matching(all []Group, matches func(*job.Job) bool) (groups []Group) {
	for _, g := range all {
		g.Jobs = slices.DeleteFunc(slices.Clone(g.Jobs), func(j *job.Job) bool { return !matches(j) })
		if len(g.Jobs) > 0 {
			groups = append(groups, g)
		}
	}
	return groups
}

// HasJobsIn reports whether a cluster has a job, or may have one among those that were not read.
func (f *Forecast) HasJobsIn(cluster string) bool {
	return f.Cut || slices.Contains(f.Clusters, cluster)
}

// CommonLabels returns the most frequent labels, in alphabetical order.
func (f *Forecast) CommonLabels(most int) []LabelCount {
	labels := slices.Clone(f.Labels[:min(most, len(f.Labels))])
	slices.SortFunc(labels, func(a, b LabelCount) int { return strings.Compare(a.Label, b.Label) })
	return labels
}
