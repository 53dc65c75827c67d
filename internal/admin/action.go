package admin

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// ActionText says in one line what an action does and which workers it needs, such as
// "POST https://billing.internal/close, on workers with zone=eu". It returns "" for a command
// without a container or runs_on. Viewers may see the text: it has no headers and no body.
func ActionText(a *job.Action) string {
	if len(a.RunsOn) == 0 {
		return a.Detail()
	}
	return cmp.Or(a.Detail(), a.Summary()) + ", on workers with " + PairsText(a.RunsOn)
}

// SearchText returns the text by which a search finds a job, in lower case.
func SearchText(j *job.Job) string {
	parts := append([]string{j.Name, j.Description}, j.Command...)
	if action := ActionText(&j.Action); action != "" {
		parts = append(parts, action)
	}
	return strings.ToLower(strings.Join(parts, "\n"))
}

// PairsText returns parameters or labels as "a=1, b=2", sorted by name. It quotes values that are
// empty or would blur where they end.
func PairsText(values map[string]string) string {
	pairs := make([]string, 0, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values[name]
		if quoted := strconv.Quote(value); value == "" || strings.ContainsAny(quoted, ` ,\`) {
			value = quoted
		}
		pairs = append(pairs, name+"="+value)
	}
	return strings.Join(pairs, ", ")
}
