package executor

import (
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// Headers returns the headers with which a request or a message names its run and attempt, and
// carries the parameters and the inputs, encoded like a URL's query.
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
	if names := a.inputNames(); len(names) > 0 {
		inputs := url.Values{}
		for _, name := range names {
			inputs.Set(strings.ToLower(strings.TrimPrefix(name, job.InputPrefix)), a.Inputs[name])
		}
		h["Belfry-Needs"] = inputs.Encode()
	}
	return h
}
