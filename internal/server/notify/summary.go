package notify

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

const (
	// summaryFrom is the number of waiting notices from which a target gets one summary instead of many messages.
	// maxSummarized is the most notices that one summary covers.
	summaryFrom   = 3 * maxBatch
	maxSummarized = 10_000
	// summaryLines is the number of jobs that a summary names.
	summaryLines = 15
)

// floodCounter counts the notices that a target has got lately.
type floodCounter struct {
	since   time.Time
	notices int
}

// add counts the notices of a message. The count starts again once it is older than window.
func (c *floodCounter) add(notices int, window time.Duration) {
	if time.Since(c.since) > window {
		*c = floodCounter{since: time.Now()}
	}
	c.notices += notices
}

// flood reports whether the target is getting so many notices that they should be summarised.
func (c *floodCounter) flood() bool { return c.notices >= summaryFrom }

// takesSummaries reports whether many notices may be replaced by a summary. That is so for targets that people read.
// Programs get each notice.
func (t *Target) takesSummaries() bool {
	return t.Kind == KindSlack || t.Kind == KindEmail || t.custom.body != nil
}

// isSummary reports whether a batch has too many notices to show each, so that its message is a summary.
func isSummary[T any](batch []T) bool { return len(batch) > maxBatch }

// summary returns the text that stands in for many notices. It counts them by occasion, and then shows the latest
// notice of up to summaryLines jobs: the most severe first, and among those the jobs with the most notices. It contains
// no output, and may be cut at its end.
func summary(notices []run.Notice, from origin) string {
	byWhen, byJob, latest := map[job.When]int{}, map[string]int{}, map[string]*run.Notice{}
	for i := range notices {
		n := &notices[i]
		byWhen[n.When]++
		byJob[n.Job]++
		latest[n.Job] = n
	}
	var counts []string
	for _, when := range slices.Sorted(maps.Keys(byWhen)) {
		counts = append(counts, fmt.Sprintf("%d %s", byWhen[when], strings.ReplaceAll(string(when), "_", " ")))
	}
	lines := []string{fmt.Sprintf("Summary of %d notices: %s.", len(notices), strings.Join(counts, ", "))}
	if from.url != "" {
		lines = append(lines, from.url+"/notices")
	}
	jobs := slices.SortedFunc(maps.Keys(byJob), func(a, b string) int {
		return cmp.Or(rank(latest[b])-rank(latest[a]), byJob[b]-byJob[a], strings.Compare(a, b))
	})
	for _, name := range jobs[:min(len(jobs), summaryLines)] {
		n := *latest[name]
		n.Outcome = n.Outcome.WithoutOutput()
		if byJob[name] > 1 {
			name += fmt.Sprintf(" (the last of %d)", byJob[name])
		}
		lines = append(lines, oneLine(terminal.Plain(name))+": "+plainWords(&n))
	}
	if more := len(jobs) - summaryLines; more > 0 {
		lines = append(lines, fmt.Sprintf("… and %d more, which \"belfry notices\" lists.", more))
	}
	if byWhen[job.WhenOutput] > 0 {
		lines = append(lines, "A summary does not include output. Each run's log has it.")
	}
	return strings.Join(lines, "\n")
}

// rank returns a number that is higher for a more severe notice.
func rank(n *run.Notice) int {
	return slices.Index([]string{"info", "warning", "error", "critical"}, severity(n.When))
}
