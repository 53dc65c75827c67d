package listing

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/routes"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// DeadFilterOf reads the filter of the dead letters.
func DeadFilterOf(v url.Values) dead.Filter {
	return dead.Filter{Conditions: routes.DecodeQuery[dead.Conditions](v), Waiting: v.Get("all") == "", Page: paging.Page{After: v.Get("after"), Limit: PageRows}}
}

// JobQuery is a filter of jobs as it appears in the address.
type JobQuery struct {
	Text, Folder, Cluster, Label, Health, After string
}

// JobQueryOf reads the filter from an address or a form.
func JobQueryOf(v url.Values) JobQuery {
	q := JobQuery{Text: v.Get("text"), Folder: v.Get("folder"), Cluster: v.Get("cluster"), Label: v.Get("label"), Health: v.Get("health"), After: v.Get("after")}
	if q.Folder != "" && !strings.HasSuffix(q.Folder, "/") {
		q.Folder += "/"
	}
	return q
}

// Search converts the query for history.
func (q JobQuery) Search() (history.JobSearch, error) {
	f := history.JobSearch{Text: strings.TrimSpace(q.Text), Folder: q.Folder, Cluster: q.Cluster, Health: history.Health(q.Health), After: q.After, Limit: PageRows}
	if f.Health != "" && !slices.Contains(healths(), f.Health) {
		return f, site.BadRequest(fmt.Sprintf("There is no health filter %q. Use failing, blocked, late, not_in_time, running, stalled, paused, held, aside or ok.", q.Health))
	}
	labels, err := site.ParseLabels(q.Label)
	f.Labels = labels
	return f, err
}

func healths() []history.Health {
	return []history.Health{history.HealthFailing, history.HealthBlocked, history.HealthLate, history.HealthNotInTime, history.HealthStalled, history.HealthRunning, history.HealthPaused, history.HealthHeld, history.HealthAside, history.HealthOK}
}
