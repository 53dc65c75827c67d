package jobs

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/server/web/forecast"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// jobsBody is the list of jobs.
type jobsBody struct {
	Filter         listing.JobQuery
	List           listing.List
	Total          int
	Folders        []folderLine
	Rows           []summary.Job
	Folded         bool
	Crumbs         []listing.Choice // the folders above the current one
	Healths, Views []listing.Choice
	Clusters       listing.Picker
	Hidden         map[string]string // the filter without its folder, for a change of all that match
	Group          bool              // the filter names a folder or labels, whose jobs one form can change
	Any            bool              // there are jobs, even if none matches the filter
	Selects        bool              // the reader may operate some of Rows
}

func (b *jobsBody) operatesAny() bool {
	return b.Selects || slices.ContainsFunc(b.Folders, func(f folderLine) bool { return f.Acts })
}

// List shows the jobs that match a filter.
func (s Pages) List(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	q := listing.JobQueryOf(r.URL.Query())
	filter, err := q.Search()
	if err != nil {
		return site.Frame{}, err
	}
	page, err := s.SearchJobs(ctx, rd, filter)
	if err != nil {
		return site.Frame{}, err
	}
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	b := jobsBodyOf(r, &q, page.Total, ahead)
	switch arranged := b.Folded || b.List.Reordered(); {
	case arranged && page.Total <= maxSortedJobs:
		if page.Jobs, err = s.arrangeJobs(ctx, rd, &b, filter, ahead); err != nil {
			return site.Frame{}, err
		}
	case arranged:
		b.List.Cut = fmt.Sprintf("This list is sorted by name. To change the order or see its folders, filter it to at most %s.", view.Counted(maxSortedJobs, "job"))
		b.List.Sort = b.List.DefaultSort
		fallthrough
	default:
		b.List.Continues(page.Next)
	}
	for i := range page.Jobs {
		row, own := summary.JobOf(&page.Jobs[i], rd.Clock).WithoutRepeats(), rd.On(&page.Jobs[i].Job.Job)
		row.Operates, row.Edits = own.Operates(), own.Edits()
		b.Rows, b.Selects = append(b.Rows, row), b.Selects || row.Operates
	}
	b.Group = b.Group && b.operatesAny()
	return site.Frame{Page: "jobs", Title: "Jobs", Nav: "/jobs", Live: "all=1", Poll: site.PollForLateness, Body: b}, nil
}

// jobsBodyOf returns the list without its rows. Unless the reader chooses, it is folded if it is
// longer than a page and neither searched nor sorted.
func jobsBodyOf(r *http.Request, q *listing.JobQuery, total int, ahead *forecast.Forecast) jobsBody {
	l := listing.Of(r, "name")
	view := l.Query.Get("view")
	folded := view == "folders" || view == "" && total > listing.PageRows && q.Text+q.Health+q.After+l.Order() == ""
	if folded {
		l.Sort = l.DefaultSort
	}
	return jobsBody{
		Filter: *q, List: l, Total: total, Folded: folded, Crumbs: folderCrumbs(&l, q.Folder), Any: *q != listing.JobQuery{},
		Clusters: listing.ClusterPicker(ahead, q.Cluster),
		Hidden:   map[string]string{"text": q.Text, "cluster": q.Cluster, "label": q.Label, "health": q.Health},
		Group:    q.Folder+q.Label != "" && total > 1 && total <= forms.MaxTargets,
		Healths: l.Choices("health", listing.Option{Value: "", Word: "all"}, listing.Option{Value: "failing"}, listing.Option{Value: "blocked"}, listing.Option{Value: "late", Word: health.Label("late")}, listing.Option{Value: "not_in_time", Word: health.Label("not in time")}, listing.Option{Value: "stalled"}, listing.Option{Value: "running"},
			listing.Option{Value: "paused"}, listing.Option{Value: "held"}, listing.Option{Value: "aside", Word: health.Label("suspended")}, listing.Option{Value: "ok"}),
		Views: []listing.Choice{{Word: "folders", Href: l.With("view", "folders", "sort", ""), On: folded}, {Word: "list", Href: l.With("view", "list"), On: !folded}},
	}
}
