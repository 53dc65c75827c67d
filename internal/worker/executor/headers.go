package executor

import (
	"net/url"
	"strconv"
	"time"
)

// Headers returns the headers with which a request or a message names its run and attempt, and
// carries the parameters, encoded like a URL's query.
func (a *Attempt) Headers() map[string]string {
	id := a.Identity
	h := map[string]string{
		"Belfry-Job":     id.Job,
		"Belfry-Run-Id":  id.RunID,
		"Belfry-Due":     id.Due.UTC().Format(time.RFC3339Nano),
		"Belfry-Attempt": strconv.Itoa(id.Attempt),
		"Belfry-Fence":   strconv.FormatInt(id.Fence, 10),
		"Belfry-Cluster": id.Cluster,
	}
	if len(a.ParamValues) > 0 {
		params := url.Values{}
		for name, value := range a.ParamValues {
			params.Set(name, value)
		}
		h["Belfry-Params"] = params.Encode()
	}
	return h
}
