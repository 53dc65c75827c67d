package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/plan"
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
	Pending  pendingList
	Cut      bool
}

// clusterLoad is the load of a cluster.
type clusterLoad struct {
	Name   string
	Total  int
	Slots  int
	Chart  columns
	Busy   []collision
	Steady int // jobs that are due almost every minute
}

// collision is a minute in which several jobs meet, not counting steady ones.
type collision struct {
	At    moment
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
}

// minutes counts runs by minute, and keeps which schedules are due there.
type minutes struct {
	count  [loadHours * 60]int
	groups [loadHours * 60][]*dueGroup
	often  map[*dueGroup]int // in how many minutes a group is due
}

func (s *Site) load(ctx context.Context, _ *http.Request, rd reader) (frame, error) {
	ahead, err := s.forecast(ctx)
	if err != nil {
		return frame{}, err
	}
	o, err := s.o.History.Overview(ctx, rd.clock.now)
	if err != nil {
		return frame{}, fmt.Errorf("reading the slots: %w", err)
	}
	slots := map[string]int{}
	for _, one := range o.Slots {
		slots[one.Cluster] = one.Total
	}
	from := rd.clock.now.Truncate(time.Minute).Add(time.Minute)
	window := plan.Window{From: rd.clock.now, To: from.Add(loadHours * time.Hour)}
	pending, err := s.pendingWork(ctx, ahead, &pendingQuery{window: window, allTimers: true}, rd.clock)
	if err != nil {
		return frame{}, err
	}
	b := loadBody{Pending: pending.list(pageRows)}
	var limit counter
	for _, name := range ahead.clusters {
		groups := slices.Concat(ahead.of("", name), pending.ofCluster(name))
		if len(groups) > 0 {
			b.Clusters = append(b.Clusters, loadOf(name, minutesOf(groups, from, &limit), from, slots[name], rd))
		}
	}
	b.Cut = limit.cut || ahead.Cut || pending.cut
	return frame{Page: "load", Title: "Load", Nav: "/load", Body: b}, nil
}

// minutesOf counts what is due in each minute from from on.
func minutesOf(groups []dueGroup, from time.Time, limit *counter) *minutes {
	m := &minutes{often: map[*dueGroup]int{}}
	for k := range groups {
		g, last, often := &groups[k], -1, 0
		limit.each(g, plan.Window{From: from, To: from.Add(loadHours * time.Hour)}, func(at time.Time, skipped bool) {
			if skipped {
				return
			}
			i := int(at.Sub(from) / time.Minute)
			m.count[i] += len(g.jobs)
			// Timers and retries add to the load, but another schedule would not move them.
			if g.kind == "" && i != last {
				m.groups[i], last = append(m.groups[i], g), i
				often++
			}
		})
		m.often[g] = often
	}
	return m
}

func loadOf(name string, m *minutes, from time.Time, slots int, rd reader) clusterLoad {
	l := clusterLoad{Name: name, Slots: slots}
	var cols []column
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
		title := fmt.Sprintf("%s: %s in its busiest minute", rd.clock.short(from.Add(time.Duration(at)*time.Minute)), counted(busiest, "run"))
		cols = append(cols, column{Parts: []part{{"busy", float64(busiest)}}, Title: title})
	}
	l.Chart = runsChart(cols, from, loadHours*time.Hour, rd.clock,
		fmt.Sprintf("Runs due in %s in the next %d hours: %s in all, at most %d in a minute.", name, loadHours, grouped(l.Total), highest))
	l.Busy = busiest(name, m, from, rd.clock)
	for g, n := range m.often {
		if n >= steadyMinutes {
			l.Steady += len(g.jobs)
		}
	}
	return l
}

// busiest returns the minutes in which the most jobs of a cluster are due, without steady jobs.
func busiest(cluster string, m *minutes, from time.Time, c clock) []collision {
	var order []int
	var jobs [len(m.groups)]int
	for i := range m.groups {
		m.groups[i] = slices.DeleteFunc(m.groups[i], func(g *dueGroup) bool { return m.often[g] >= steadyMinutes })
		for _, g := range m.groups[i] {
			jobs[i] += len(g.jobs)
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
		one := collision{At: c.moment(at), Count: m.count[i], More: max(0, jobs[i]-suggestedJobs), Href: (&calendarHead{Cluster: cluster}).hourAt(at.In(c.zone))}
		var first []*job.Job
		for _, g := range m.groups[i] {
			first = append(first, g.jobs[:min(suggestedJobs, len(g.jobs))]...)
		}
		slices.SortFunc(first, func(a, b *job.Job) int { return strings.Compare(a.Name, b.Name) })
		for _, j := range first[:min(suggestedJobs, len(first))] {
			one.Jobs = append(one.Jobs, suggest(j))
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
	sg := suggestion{Job: j.Name, Schedule: admin.ScheduleText(j), Href: jobPath(j.Name)}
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
