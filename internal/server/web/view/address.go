package view

import (
	"maps"
	"net/url"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
)

// LocalPath returns next if it is a path on this site, and "/" otherwise.
func LocalPath(next string) string {
	u, err := url.Parse(next)
	if err != nil || u.IsAbs() || u.Host != "" || !strings.HasPrefix(u.Path, "/") || strings.HasPrefix(next, "//") || strings.ContainsAny(next, "\\\r\n") {
		return "/"
	}
	return next
}

// ChainPath returns the address of a chain's page.
func ChainPath(id string) string { return "/chains/" + url.PathEscape(id) }

// JobPath returns the address of a job's page. Slashes in names are kept.
func JobPath(name string) string { return "/jobs/" + (&url.URL{Path: name}).EscapedPath() }

// GraphPath returns the address of the graph around a job, for its latest due time at or before
// an instant. The zero time stands for the present.
func GraphPath(name string, at time.Time) string {
	u := url.URL{Path: "/graph/" + name}
	if !at.IsZero() {
		u.RawQuery = "due=" + at.UTC().Format(time.RFC3339Nano)
	}
	return u.String()
}

// Address returns a path with the values that are not empty.
func Address(path string, v url.Values) string {
	v = maps.Clone(v)
	maps.DeleteFunc(v, func(key string, _ []string) bool { return v.Get(key) == "" })
	return strings.TrimSuffix(path+"?"+v.Encode(), "?")
}

// ParamPrefix begins the names of the form fields that are parameters.
const ParamPrefix = "param."

// RunFormPath returns the address of the form for a run of a job, filled with values.
func RunFormPath(name string, values map[string]string) string {
	query := url.Values{}
	for param, value := range values {
		query.Set(ParamPrefix+param, value)
	}
	return (&url.URL{Path: "/ask/run/" + name, RawQuery: query.Encode()}).String()
}

// RunQuery is a filter of runs as it appears in the address.
type RunQuery struct {
	runs.Conditions
	Job   string `query:"job"`
	Label string `query:"label"`
	State string `query:"state"`
	Text  string `query:"text"`
	From  string `query:"from"`
	To    string `query:"to"`
	After string `query:"after"`
}

// Address returns the address of the list with that filter.
func (q RunQuery) Address() string { return Address("/runs", routes.EncodeQuery(q)) }

// TimersPath returns the address of a job's timers.
func TimersPath(name string) string { return "/timers/" + (&url.URL{Path: name}).EscapedPath() }

// RunsIn returns the address of the runs of a job, or of all jobs (""), that were due from an instant and before another.
func RunsIn(name, cluster string, from, before time.Time) string {
	last := before.Add(-time.Millisecond) // the filter includes its end
	return RunQuery{Job: name, Cluster: cluster, From: from.Format(time.RFC3339Nano), To: last.Format(time.RFC3339Nano)}.Address()
}
