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
)

const (
	// loadHours is the number of hours that the page covers, and loadStep the time
	// that one column stands for.
	loadHours = 24
	loadStep  = 15 * time.Minute
	// maxLoad is the number of due times that are counted at most.
	maxLoad = 2_000_000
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
}

// suggestion is a job with a schedule that would move it to another minute.
type suggestion struct {
	Job      string
	Schedule string
	Instead  string // a schedule, or empty
	Href     string // the editor with it, or the job
}

// minutes counts due times by minute, and keeps which jobs are due there.
type minutes struct {
	count [loadHours * 60]int
	jobs  [loadHours * 60][]*dueJob
	often map[*dueJob]int // in how many minutes a job is due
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
	clusters, cut := ahead.minutes(from)
	b := loadBody{Cut: cut}
	for name, m := range clusters {
		b.Clusters = append(b.Clusters, loadOf(name, m, from, slots[name], rd))
	}
	slices.SortFunc(b.Clusters, func(x, y clusterLoad) int { return cmp.Or(strings.Compare(x.Name, y.Name)) })
	return frame{Page: "load", Title: "Load", Nav: "/load", Body: b}, nil
}

// minutes counts what is due in each minute from from on, by cluster.
func (f *forecast) minutes(from time.Time) (clusters map[string]*minutes, cut bool) {
	clusters = map[string]*minutes{}
	end := from.Add(loadHours * time.Hour)
	looked := 0
	for _, j := range f.of("", "") {
		m := clusters[j.def.Cluster]
		if m == nil {
			m = &minutes{often: map[*dueJob]int{}}
			clusters[j.def.Cluster] = m
		}
		for at, ok := j.due.Next(from.Add(-1)); ok && at.Before(end); at, ok = j.due.Next(at) {
			if looked++; looked > maxLoad {
				return clusters, true
			}
			if j.due.Skipped != nil && j.due.Skipped(at) {
				continue
			}
			i := int(at.Sub(from) / time.Minute)
			m.count[i]++
			if n := len(m.jobs[i]); n == 0 || m.jobs[i][n-1] != j {
				m.jobs[i] = append(m.jobs[i], j)
				m.often[j]++
			}
		}
	}
	return clusters, f.cutJobs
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
	l.Chart = columnsOf(cols, 80, fmt.Sprintf("Runs due in %s in the next %d hours: %s in all, at most %d in a minute.", name, loadHours, grouped(l.Total), highest))
	l.Chart.Max = "at most " + counted(highest, "run") + " a minute"
	l.Chart.Ticks = []string{"now", "in 6 h", "12 h", "18 h", "24 h"}
	l.Busy = busiest(m, from, rd.clock)
	for _, n := range m.often {
		if n >= steadyMinutes {
			l.Steady++
		}
	}
	return l
}

// busiest returns the minutes in which the most jobs meet, without steady jobs.
func busiest(m *minutes, from time.Time, c clock) []collision {
	var order []int
	for i, jobs := range m.jobs {
		m.jobs[i] = slices.DeleteFunc(jobs, func(j *dueJob) bool { return m.often[j] >= steadyMinutes })
		if len(m.jobs[i]) > 1 {
			order = append(order, i)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(len(m.jobs[b]), len(m.jobs[a])) })
	var out []collision
	seen := map[string]bool{} // the same jobs meet again every hour
	for _, i := range order {
		var names []string
		for _, j := range m.jobs[i] {
			names = append(names, j.def.Name)
		}
		key := strings.Join(names, "\x00")
		if seen[key] {
			continue
		}
		seen[key] = true
		one := collision{At: c.moment(from.Add(time.Duration(i) * time.Minute)), Count: m.count[i], More: max(0, len(m.jobs[i])-suggestedJobs)}
		for _, j := range m.jobs[i][:min(suggestedJobs, len(m.jobs[i]))] {
			one.Jobs = append(one.Jobs, suggest(j))
		}
		if out = append(out, one); len(out) == collisions {
			break
		}
	}
	return out
}

// suggest proposes H in place of the minute, so that the job's name chooses it. It
// only does so for minute 0 and for steps: other minutes were probably chosen on
// purpose.
func suggest(j *dueJob) suggestion {
	sg := suggestion{Job: j.def.Name, Schedule: admin.ScheduleText(&j.def), Href: jobPath(j.def.Name)}
	fields := strings.Fields(j.def.Schedule)
	if j.def.Seconds || len(fields) != 5 || j.def.Jitter > 0 {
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
	sg.Href = "/edit/" + (&url.URL{Path: j.def.Name}).EscapedPath() + "?schedule=" + url.QueryEscape(sg.Instead)
	return sg
}
