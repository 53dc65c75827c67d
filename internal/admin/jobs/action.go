package jobs

import (
	"cmp"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/job"
)

// ActionText says in one line what an action does and which workers it needs, such as
// "POST https://billing.internal/close, on workers with zone=eu". It returns "" for a command
// without a container or runs_on. Viewers may see the text: it has no headers and no body.
func ActionText(a *job.Action) string {
	if len(a.RunsOn) == 0 {
		return a.Detail()
	}
	return cmp.Or(a.Detail(), a.Summary()) + ", on workers with " + phrase.Pairs(a.RunsOn)
}

// SearchText returns the text by which a search finds a job, in lower case.
func SearchText(j *job.Job) string {
	parts := append([]string{j.Name, j.Description}, j.Command...)
	if action := ActionText(&j.Action); action != "" {
		parts = append(parts, action)
	}
	return strings.ToLower(strings.Join(parts, "\n"))
}
