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
	// summaryFrom is the number of waiting notices from which people get a summary, and maxSummarized
	// the most that one stands for.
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

func (c *floodCounter) add(notices int, window time.Duration) {
	if time.Since(c.since) > window {
		*c = floodCounter{since: time.Now()}
	}
	c.notices += notices
}

func (c *floodCounter) flood() bool { return c.notices >= summaryFrom }

// takesSummaries reports whether people read the target. Programs get each notice.
func (t *Target) takesSummaries() bool {
	return t.Kind == KindSlack || t.Kind == KindEmail || t.custom.body != nil
}

func isSummary[T any](batch []T) bool { return len(batch) > maxBatch }

// summary counts notices by occasion, and gives the latest one of the jobs with the most. Bad news comes first.
// It contains no output, and may be cut at its end.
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

// rank orders notices by their severity.
func rank(n *run.Notice) int {
	return slices.Index([]string{"info", "warning", "error", "critical"}, severity(n.When))
}
