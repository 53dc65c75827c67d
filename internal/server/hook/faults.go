package hook

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Faults returns what is wrong with the file of hooks, with their secrets, and with what they ask of their
// jobs. find returns a job or a *jobs.NotFoundError; after another error, that job is not checked.
func (h *Handler) Faults(find func(name string) (topic.Job, error)) []string {
	h.mu.Lock()
	h.reload()
	hooks, faults := h.hooks, slices.Clone(h.faults)
	h.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(hooks)) {
		d := hooks[name]
		var why string
		switch stored, err := find(d.Job); {
		case errors.As(err, new(*jobs.NotFoundError)):
			why = fmt.Sprintf("there is no job %.200q", d.Job)
		case err == nil:
			why = d.mismatch(&stored.Job)
		}
		if why != "" {
			faults = append(faults, d.place+": "+why+", so its requests start nothing, and are kept in \"belfry dead list\"")
		}
	}
	return faults
}

// mismatch returns why j would refuse the deliveries of d, or "".
func (d *definition) mismatch(j *job.Job) string {
	if j.Timers == nil {
		return "the job " + j.Name + " needs the field timers: {} to accept webhooks"
	}
	for _, name := range slices.Sorted(maps.Keys(d.Params)) {
		if _, declared := j.Params[name]; !declared {
			return fmt.Sprintf("the job %s has no parameter %.63q", j.Name, name)
		}
	}
	for _, name := range j.Params.Names() {
		if p := j.Params[name]; p.Required && p.Default == "" && d.Params[name] == "" {
			return fmt.Sprintf("params lacks %s, which the job %s requires", name, j.Name)
		}
	}
	return ""
}
