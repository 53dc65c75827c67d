package web

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// jobsBody is the list of jobs.
type jobsBody struct {
	Filter           jobQuery
	List             listing
	Total            int
	Folders          []folderLine
	Rows             []jobLine
	Folded           bool
	Crumbs           []choice // the folders above the current one
	Healths, Views   []choice
	Clusters, Labels picker
	Hidden           map[string]string // the filter without its folder, for a change of all that match
	Group            bool              // the filter names a folder or labels, whose jobs one form can change
	Any              bool              // there are jobs, even if none matches the filter
}

// jobLine is a job in the list.
type jobLine struct {
	Name, Description string
	Action            string // empty for a plain command
	RunsOn            string // only for a command, which the list does not show
	Cluster           string
	Labels            []string
	Schedule, Words   string
	Zone              string
	Needs             string // empty for a follower with one need, which Words names
	Notifies          string // the targets of its notices
	Mark              mark
	Note              string // more about the mark
	Wait              string // what an overdue run waits for
	Strip             strip
	Next, LastSuccess moment
	Paused            bool
	InFile            bool   // only an edit resumes it
	Asks              bool   // a run needs a form for its parameters
	Blocked           string // what its needs keep from running
}

// jobQuery is a filter of jobs as it appears in the address.
type jobQuery struct {
	Text, Folder, Cluster, Label, Health, After string
}

func jobQueryOf(v url.Values) jobQuery {
	q := jobQuery{Text: v.Get("text"), Folder: v.Get("folder"), Cluster: v.Get("cluster"), Label: v.Get("label"), Health: v.Get("health"), After: v.Get("after")}
	if q.Folder != "" && !strings.HasSuffix(q.Folder, "/") {
		q.Folder += "/"
	}
	return q
}

// filter converts the query for history.
func (q jobQuery) filter() (history.JobSearch, error) {
	f := history.JobSearch{Text: strings.TrimSpace(q.Text), Folder: q.Folder, Cluster: q.Cluster, Health: history.Health(q.Health), After: q.After, Limit: pageRows}
	if f.Health != "" && !slices.Contains(healths(), f.Health) {
		return f, &badRequestError{fmt.Sprintf("There is no health filter %q. Use failing, blocked, late, not_in_time, running, paused, aside or ok.", q.Health)}
	}
	labels, err := labelsOf(q.Label)
	f.Labels = labels
	return f, err
}

func healths() []history.Health {
	return []history.Health{history.HealthFailing, history.HealthBlocked, history.HealthLate, history.HealthNotInTime, history.HealthRunning, history.HealthPaused, history.HealthAside, history.HealthOK}
}

// labelsOf reads "team=web, tier=1".
func labelsOf(text string) (map[string]string, error) {
	labels, err := admin.ParseLabels(text)
	if err != nil {
		return nil, &badRequestError{capital(err.Error()) + "."}
	}
	return labels, nil
}

// jobPage asks history for jobs.
func (s *Site) jobPage(ctx context.Context, rd reader, f history.JobSearch) (history.JobPage, error) {
	page, err := s.o.History.SearchJobs(ctx, f, rd.clock.now)
	if err != nil {
		return page, fmt.Errorf("reading the jobs: %w", err)
	}
	return page, nil
}

func (s *Site) jobs(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	q := jobQueryOf(r.URL.Query())
	filter, err := q.filter()
	if err != nil {
		return frame{}, err
	}
	page, err := s.jobPage(ctx, rd, filter)
	if err != nil {
		return frame{}, err
	}
	ahead, err := s.forecast(ctx)
	if err != nil {
		return frame{}, err
	}
	b := jobsBodyOf(r, &q, page.Total, ahead)
	switch arranged := b.Folded || b.List.reordered(); {
	case arranged && page.Total <= maxSortedJobs:
		if page.Jobs, err = s.arrangeJobs(ctx, rd, &b, filter, ahead); err != nil {
			return frame{}, err
		}
	case arranged:
		b.List.Cut = fmt.Sprintf("This list is sorted by name. To change the order or see its folders, filter it to at most %s.", counted(maxSortedJobs, "job"))
		b.List.order = b.List.standard
		fallthrough
	default:
		b.List.continues(page.Next)
	}
	for i := range page.Jobs {
		b.Rows = append(b.Rows, jobLineOf(&page.Jobs[i], rd.clock))
	}
	return frame{Page: "jobs", Title: "Jobs", Nav: "/jobs", Live: "all=1", Body: b}, nil
}

// jobsBodyOf returns the list without its rows. Unless the reader chooses, it is folded if it is
// longer than a page and neither searched nor sorted.
func jobsBodyOf(r *http.Request, q *jobQuery, total int, ahead *forecast) jobsBody {
	l := listingOf(r, "name")
	view := l.query.Get("view")
	folded := view == "folders" || view == "" && total > pageRows && q.Text+q.Health+q.After+l.Order() == ""
	if folded {
		l.order = l.standard
	}
	return jobsBody{
		Filter: *q, List: l, Total: total, Folded: folded, Crumbs: folderCrumbs(&l, q.Folder), Any: *q != jobQuery{},
		Clusters: ahead.clusterPicker(q.Cluster), Labels: ahead.labelPicker(q.Label),
		Hidden: map[string]string{"text": q.Text, "cluster": q.Cluster, "label": q.Label, "health": q.Health},
		Group:  q.Folder+q.Label != "" && total > 1 && total <= maxTargets,
		Healths: l.choices("health", option{"", "all"}, option{Value: "failing"}, option{Value: "blocked"}, option{"late", admin.HealthLabel("late")}, option{"not_in_time", admin.HealthLabel("not in time")}, option{Value: "running"},
			option{Value: "paused"}, option{"aside", admin.HealthLabel("suspended")}, option{Value: "ok"}),
		Views: []choice{{"folders", l.with("view", "folders", "sort", ""), folded}, {"list", l.with("view", "list"), !folded}},
	}
}

func jobLineOf(j *history.JobRow, c clock) jobLine {
	def := &j.Job.Job
	l := jobLine{
		Name: def.Name, Description: def.Description, Cluster: def.Cluster, Schedule: def.Schedule, Zone: def.Timezone,
		Mark: healthOf(j), Strip: stripOf(j.Strip, c), Next: c.moment(j.Next), LastSuccess: c.moment(j.LastSuccess), Paused: j.Paused,
		InFile: def.Paused, Asks: len(def.Params) > 0, Wait: j.Wait.String(), Blocked: admin.BlockedText(j.Blocked), Notifies: run.JobList(def.Targets()),
	}
	for _, key := range slices.Sorted(maps.Keys(def.Labels)) {
		l.Labels = append(l.Labels, key+"="+def.Labels[key])
	}
	l.Words, l.Action = inWords(j), admin.ActionText(&def.Action)
	if def.Detail() == "" {
		l.RunsOn = admin.PairsText(def.RunsOn)
	}
	if j.Inherited != nil {
		l.Schedule, l.Zone = j.Inherited.Schedule, j.Inherited.Timezone
	}
	var needs []string
	for _, need := range def.Needs {
		needs = append(needs, need.Job)
	}
	if len(needs) > 1 || def.Follows() == "" {
		l.Needs = run.JobList(needs)
	}
	if j.FailuresInRow > 1 {
		l.Note = fmt.Sprintf("%d in a row", j.FailuresInRow)
	}
	return l
}

// inWords describes a job's schedule in words.
func inWords(j *history.JobRow) string {
	compiled, err := j.Job.Job.Compile()
	if j.Inherited != nil {
		compiled, _, err = job.NewCompiler().Inherit(&j.Job.Job, *j.Inherited)
	}
	if err != nil {
		return "invalid schedule"
	}
	return scheduleWords(&j.Job.Job, compiled)
}

// scheduleWords describes the schedule that a job has or inherits, which may be nil.
func scheduleWords(j *job.Job, compiled *schedule.Schedule) string {
	switch {
	case j.Follows() != "" && compiled != nil:
		return admin.ScheduleText(j) + ", " + compiled.Describe()
	case j.Follows() != "":
		return admin.ScheduleText(j)
	case compiled == nil:
		return "manual only"
	}
	return compiled.Describe()
}
