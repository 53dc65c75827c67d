package executor

import (
	"maps"
	"strconv"
	"time"
)

// Headers returns the headers with which a request or a message names its run and attempt, and
// carries its values.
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
	if id.Trigger != "" {
		h["Belfry-Trigger"] = id.Trigger
	}
	if !id.PreviousDue.IsZero() {
		h["Belfry-Previous-Due"] = id.PreviousDue.UTC().Format(time.RFC3339Nano)
	}
	maps.Copy(h, a.Values.Headers())
	if a.TraceParent != "" {
		h["traceparent"] = a.TraceParent // the case matters to readers of messages
	}
	return h
}
