package routes

import (
	"fmt"
	"net/url"
	"strings"
)

// Prefix begins the path of every route.
const Prefix = "/api/v1"

// Route is the method and the path of an operation, in the form of http.ServeMux: "POST /jobs/{job}/run".
type Route string

// Method returns the HTTP method of the route.
func (r Route) Method() string {
	method, _, _ := strings.Cut(string(r), " ")
	return method
}

// Pattern returns the path of the route with its placeholders, and without Prefix.
func (r Route) Pattern() string {
	_, pattern, _ := strings.Cut(string(r), " ")
	return pattern
}

// Path returns Pattern with the values in place of the placeholders, in order. It escapes them, because the name
// of a job may contain slashes. It panics unless there is one value for each placeholder.
func (r Route) Path(values ...string) string {
	if want := strings.Count(string(r), "{"); len(values) != want {
		panic(fmt.Sprintf("the route %s takes %d values, not %d", r, want, len(values)))
	}
	segments := strings.Split(r.Pattern(), "/")
	for i, segment := range segments {
		if strings.HasPrefix(segment, "{") {
			segments[i] = url.PathEscape(values[0])
			values = values[1:]
		}
	}
	return strings.Join(segments, "/")
}
