package client

import (
	"net/http"
	"net/url"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"
)

// call is one request to the API. query, header and body may be nil.
type call struct {
	route routes.Route
	// path is the route's pattern with its values.
	path   string
	query  url.Values
	header http.Header
	body   any
	// dryRun says that the request changes nothing, although it is a POST.
	dryRun bool
}

// callTo returns a call of a route. values fill the placeholders of its path.
func callTo(route routes.Route, values ...string) call {
	return call{route: route, path: route.Path(values...)}
}

// withQuery returns the call with query parameters.
func (r call) withQuery(query url.Values) call {
	r.query = query
	return r
}

// withHeader returns the call with header fields.
func (r call) withHeader(header http.Header) call {
	r.header = header
	return r
}

// withBody returns the call with a body, which is sent as JSON.
func (r call) withBody(body any) call {
	r.body = body
	return r
}

// target returns the path with the query, as it follows the API's prefix in the URL.
func (r call) target() string {
	if len(r.query) == 0 {
		return r.path
	}
	return r.path + "?" + r.query.Encode()
}

// changesNothing reports whether the call is a read or a dry run, and so can be repeated after any failure.
func (r call) changesNothing() bool { return r.dryRun || r.route.Method() == http.MethodGet }

// listsAllJobs reports whether the response can have a row for each job, and so needs higher limits of size and time.
func (r call) listsAllJobs() bool {
	return r.route == routes.ListStates || r.route == routes.GetReport || r.route == routes.PlanJobs || r.route == routes.ApplyJobs
}

// limits returns how large the response may be. Without limits, a broken server could exhaust the client's memory.
func (r call) limits() routes.JSONLimits {
	n := 1
	if r.listsAllJobs() {
		n = allJobsFactor
	}
	return routes.JSONLimits{Bytes: n * maxAnswer, ItemBytes: maxRow, Items: n * maxRows, Values: n * maxValues}
}

// given returns query parameters from pairs of names and values. It leaves out those whose value is empty.
func given(pairs ...string) url.Values {
	q := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			q.Set(pairs[i], pairs[i+1])
		}
	}
	return q
}

// instant writes a time as the API reads it in a query.
func instant(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// keyed returns the header with an idempotency key, or nil if the key is empty.
func keyed(key string) http.Header {
	if key == "" {
		return nil
	}
	return http.Header{"Idempotency-Key": {key}}
}
