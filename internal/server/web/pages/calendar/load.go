package calendar

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

const (
	// loadHours is the number of hours that the page covers, and loadStep the time
	// that one column stands for.
	loadHours = 24
	loadStep  = 15 * time.Minute
	// collisions is the number of busy minutes that are listed, and suggestedJobs
	// the number of jobs in each.
	collisions    = 5
	suggestedJobs = 6
	// steadyMinutes is the number of minutes in which a job must be due to count as
	// steady. Steady jobs meet every other job, and no schedule would spread them.
	steadyMinutes = loadHours*60/2 + 1
)

// loadBody shows how many runs will be due, and when jobs meet.
type loadBody struct {
	Clusters []clusterLoad
	Pending  forecast.PendingList
	Cut      bool
}

// clusterLoad is the load of a cluster.
type clusterLoad struct {
	Name   string
	Total  int
	Slots  int
	Chart  charts.Columns
	Busy   []collision
	Steady int // jobs that are due almost every minute
}

// collision is a minute in which several jobs meet, not counting steady ones.
type collision struct {
	At    view.Moment
	Count int // of all runs due in it
	Jobs  []suggestion
	More  int
	Href  string // of the jobs that are due in the hour from then
}

// suggestion is a job with a schedule that would move it to another minute.
type suggestion struct {
	Job      string
	Schedule string
	Instead  string // a schedule, or empty
	Href     string // the editor with it, or the job
	Edits    bool   // the reader may open the editor for the job
}

// minutes counts runs by minute, and keeps which schedules are due there.
type minutes struct {
	count  [loadHours * 60]int
	groups [loadHours * 60][]*forecast.Group
	often  map[*forecast.Group]int // in how many minutes a group is due
}

// Load shows how many runs are due in each cluster, and which jobs are due together.
func (s Pages) Load(ctx context.Context, _ *http.Request, rd site.Reader) (site.Frame, error) {
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	o, err := s.History.Overview(ctx, rd.Clock.Now)
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the slots: %w", err)
	}
	slots := map[string]int{}
	for _, one := range o.Slots {
		slots[one.Cluster] = one.Total
	}
	from := rd.Clock.Now.Truncate(time.Minute).Add(time.Minute)
	window := plan.Window{From: rd.Clock.Now, To: from.Add(loadHours * time.Hour)}
	pending, err := s.Forecasts.Pending(ctx, ahead, &forecast.PendingQuery{Window: window, AllTimers: true}, rd.Clock)
	if err != nil {
		return site.Frame{}, err
	}
	b := loadBody{Pending: pending.List(listing.PageRows)}
	var limit forecast.Counter
	for _, name := range ahead.Clusters {
		groups := slices.Concat(ahead.Of("", name), pending.OfCluster(name))
		if len(groups) > 0 {
			b.Clusters = append(b.Clusters, loadOf(name, minutesOf(groups, from, &limit), from, slots[name], rd))
		}
	}
	b.Cut = limit.Cut || ahead.Cut || pending.Cut
	return site.Frame{Page: "load", Title: "Load", Nav: "/load", Body: b}, nil
}

// minutesOf counts what is due in each minute from from on.
func minutesOf(groups []forecast.Group, from time.Time, limit *forecast.Counter) *minutes {
	m := &minutes{often: map[*forecast.Group]int{}}
	for k := range groups {
		g, last, often := &groups[k], -1, 0
		limit.Each(g, plan.Window{From: from, To: from.Add(loadHours * time.Hour)}, func(at time.Time, skipped bool) {
			if skipped {
				return
			}
			i := int(at.Sub(from) / time.Minute)
			m.count[i] += len(g.Jobs)
			// Timers and retries add to the load, but another schedule would not move them.
			if g.Kind == "" && i != last {
				m.groups[i], last = append(m.groups[i], g), i
				often++
			}
		})
		m.often[g] = often
	}
	return m
}

func loadOf(name string, m *minutes, from time.Time, slots int, rd site.Reader) clusterLoad {
	l := clusterLoad{Name: name, Slots: slots}
	var cols []charts.Column
	highest := 0
	step := int(loadStep / time.Minute)
	for i := 0; i < len(m.count); i += step {
		busiest, at := 0, i
		for k := i; k < i+step; k++ {
			l.Total += m.count[k]
			if m.count[k] > busiest {
				busiest, at = m.count[k], k
			}
		}
		highest = max(highest, busiest)
		title := fmt.Sprintf("%s: %s in its busiest minute", rd.Clock.Short(from.Add(time.Duration(at)*time.Minute)), view.Counted(busiest, "run"))
		cols = append(cols, charts.Column{Parts: []charts.Part{{Class: "busy", N: float64(busiest)}}, Title: title})
	}
	l.Chart = charts.Runs(cols, from, loadHours*time.Hour, rd.Clock,
		fmt.Sprintf("Runs due in %s in the next %d hours: %s in all, at most %d in a minute.", name, loadHours, view.Grouped(l.Total), highest))
	l.Busy = busiest(name, m, from, rd)
	for g, n := range m.often {
		if n >= steadyMinutes {
			l.Steady += len(g.Jobs)
		}
	}
	return l
}

// busiest returns the minutes in which the most jobs of a cluster are due, without steady jobs.
func busiest(cluster string, m *minutes, from time.Time, rd site.Reader) []collision {
	c := rd.Clock
	var order []int
	var jobs [len(m.groups)]int
	for i := range m.groups {
		m.groups[i] = slices.DeleteFunc(m.groups[i], func(g *forecast.Group) bool { return m.often[g] >= steadyMinutes })
		for _, g := range m.groups[i] {
			jobs[i] += len(g.Jobs)
		}
		if jobs[i] > 1 {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(jobs[b], jobs[a]) })
	var out []collision
	var listed []int // the same jobs are due together again every hour
	for _, i := range order {
		if slices.ContainsFunc(listed, func(k int) bool { return slices.Equal(m.groups[k], m.groups[i]) }) {
			continue
		}
		at := from.Add(time.Duration(i) * time.Minute)
		one := collision{At: c.Moment(at), Count: m.count[i], More: max(0, jobs[i]-suggestedJobs), Href: (&calendarHead{Cluster: cluster}).hourAt(at.In(c.Zone))}
		var first []*job.Job
		for _, g := range m.groups[i] {
			first = append(first, g.Jobs[:min(suggestedJobs, len(g.Jobs))]...)
		}
		slices.SortFunc(first, func(a, b *job.Job) int { return strings.Compare(a.Name, b.Name) })
		for _, j := range first[:min(suggestedJobs, len(first))] {
			sg := suggest(j)
			sg.Edits = rd.On(j).Edits()
			one.Jobs = append(one.Jobs, sg)
		}
		if out, listed = append(out, one), append(listed, i); len(out) == collisions {
			break
		}
	}
	return out
}

// suggest proposes H in place of the minute, so that the job's name chooses it. It
// only does so for minute 0 and for steps: other minutes were probably chosen on
// purpose.
func suggest(j *job.Job) suggestion {
	sg := suggestion{Job: j.Name, Schedule: jobs.ScheduleText(j), Href: view.JobPath(j.Name)}
	fields := strings.Fields(j.Schedule)
	if j.Seconds || len(fields) != 5 || j.Jitter > 0 {
		return sg
	}
	switch minute := fields[0]; {
	case minute == "0":
		fields[0] = "H"
	case strings.HasPrefix(minute, "*/"):
		fields[0] = "H" + strings.TrimPrefix(minute, "*")
	default:
		return sg
	}
	sg.Instead = strings.Join(fields, " ")
	sg.Href = "/edit/" + (&url.URL{Path: j.Name}).EscapedPath() + "?schedule=" + url.QueryEscape(sg.Instead)
	return sg
}
