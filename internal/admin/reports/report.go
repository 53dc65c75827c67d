package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// KeptDays is for how many days a history keeps daily totals.
	KeptDays = 400
	// MaxWorstJobs is the length of Report.WorstJobs.
	MaxWorstJobs = 10

	reportDay = 24 * time.Hour
)

// The values of Report.By that are not the key of a label.
const (
	ByJob     = "job"
	ByCluster = "cluster"
)

// Report says how reliable jobs were in a period.
type Report struct {
	Period     periods.Period `json:"period" doc:"Whole days in UTC. The time range excludes its end."`
	Previous   periods.Period `json:"previous_period" doc:"The month before, or the same number of days before."`
	By         string         `json:"by"`
	Total      Group          `json:"total"`
	Groups     []Group        `json:"groups" doc:"In the order of their names."`
	WorstJobs  []Job          `json:"worst_jobs" doc:"Up to ten jobs with failed or missed due times or missed deadlines, the lowest success rate first."`
	Days       []Day          `json:"days" doc:"The days of the period up to today."`
	Incomplete []DataGap      `json:"incomplete,omitempty" doc:"Parts of either period for which counts may be too low."`
}

// DueCounts says what became of scheduled due times.
type DueCounts struct {
	Due        int64 `json:"due" doc:"The sum of succeeded, failed, missed, skipped, cancelled and unfinished."`
	Succeeded  int64 `json:"succeeded"`
	Failed     int64 `json:"failed"`
	Missed     int64 `json:"missed" doc:"Did not run because of an outage, start_deadline, a failed dependency, a full queue, a pause after failures or a stall."`
	Skipped    int64 `json:"skipped" doc:"Skipped on purpose, as by a pause, a calendar or overlap."`
	Cancelled  int64 `json:"cancelled"`
	Unfinished int64 `json:"unfinished"`

	Retries         int64 `json:"retries" doc:"Attempts after the first."`
	MissedDeadlines int64 `json:"missed_deadlines" doc:"Of start_deadline, done_by and expect_success_within."`

	SuccessRate *float64 `json:"success_rate,omitempty" doc:"succeeded / (succeeded + failed + missed), from 0 to 1. Absent if that sum is 0."`
}

// SetSums computes Due and SuccessRate from the other counts. Skipped,
// cancelled and unfinished due times do not affect the rate.
func (c *DueCounts) SetSums() {
	judged := c.Succeeded + c.Failed + c.Missed
	c.Due = judged + c.Skipped + c.Cancelled + c.Unfinished
	if judged > 0 {
		c.SuccessRate = new(float64(c.Succeeded) / float64(judged))
	}
}

// RateText returns the success rate as in "99.95%", or "-". It rounds down, so that only a perfect rate is 100%.
func (c DueCounts) RateText() string {
	if c.SuccessRate == nil {
		return "-"
	}
	hundredths := c.Succeeded * 10_000 / (c.Succeeded + c.Failed + c.Missed)
	return fmt.Sprintf("%d.%02d%%", hundredths/100, hundredths%100)
}

// RunCounts counts runs that no schedule has made.
type RunCounts struct {
	Runs      int64 `json:"runs"`
	Succeeded int64 `json:"succeeded"`
	Failed    int64 `json:"failed"`
}

// Group contains the figures of a job, a cluster, a value of a label, or all jobs.
type Group struct {
	Name string `json:"name" doc:"Empty for the total, and for jobs without the label."`
	DueCounts
	LatenessP50 time.Duration `json:"lateness_p50_ms" doc:"Quantiles are of scheduled runs, and at most 10% too high."`
	LatenessP95 time.Duration `json:"lateness_p95_ms"`
	DurationP50 time.Duration `json:"duration_p50_ms"`
	DurationP95 time.Duration `json:"duration_p95_ms"`

	Manual RunCounts `json:"manual" doc:"Requested runs, requeues, replays and backfills."`
	Timers RunCounts `json:"timers"`

	Previous DueCounts `json:"previous" doc:"The counts of the period before."`
	Change   *float64  `json:"success_rate_change,omitempty" doc:"The success rate minus that of the period before, if both have one."`
}

// SetSums computes the totals and success rates of the period and of the one before, and the change between the two rates.
func (g *Group) SetSums() {
	g.DueCounts.SetSums()
	g.Previous.SetSums()
	if g.SuccessRate != nil && g.Previous.SuccessRate != nil {
		g.Change = new(*g.SuccessRate - *g.Previous.SuccessRate)
	}
}

// ChangeText returns by how many percentage points the success rate has changed since the
// period before, as in "+0.25", or "-" if either has no rate.
func (g Group) ChangeText() string {
	if g.Change == nil {
		return "-"
	}
	hundredths := math.Round(*g.Change * 10_000)
	if hundredths == 0 {
		return "0.00"
	}
	return fmt.Sprintf("%+.2f", hundredths/100)
}

// Job contains the counts of a job.
type Job struct {
	Job string `json:"job"`
	DueCounts
}

// WorstJobs returns up to ten jobs that have failed or missed due times or deadlines, the
// lowest success rate first. It reorders and overwrites its argument.
func WorstJobs(jobs []Job) []Job {
	trouble := func(j *Job) int64 { return j.Failed + j.Missed + j.MissedDeadlines }
	rate := func(j *Job) float64 {
		if j.SuccessRate == nil {
			return 1
		}
		return *j.SuccessRate
	}
	jobs = slices.DeleteFunc(jobs, func(j Job) bool { return trouble(&j) == 0 })
	slices.SortFunc(jobs, func(a, b Job) int {
		return cmp.Or(cmp.Compare(rate(&a), rate(&b)), cmp.Compare(trouble(&b), trouble(&a)), cmp.Compare(a.Job, b.Job))
	})
	return append([]Job{}, jobs[:min(len(jobs), MaxWorstJobs)]...)
}

// Day contains the counts of a day in UTC.
type Day struct {
	Date string `json:"date"` // 2006-01-02
	DueCounts
}

// DataGap is a time range for which a history may lack runs.
type DataGap struct {
	From   time.Time `json:"from"`
	To     time.Time `json:"to"`
	Reason string    `json:"reason" doc:"For people; the words can change."`
	Jobs   []string  `json:"jobs,omitempty" doc:"The jobs concerned. Absent if it can be any."`
}

// String returns the warning that a report's counts are incomplete for the days of the gap, with the reason.
func (g DataGap) String() string {
	of := ""
	if len(g.Jobs) > 0 {
		of = " of " + run.JobList(g.Jobs)
	}
	return fmt.Sprintf("The counts%s are incomplete %s: %s.", of, DaysText(g.From, g.To), g.Reason)
}

// DaysText names the days in UTC of a time range that excludes its end, as in "from 2026-12-01 to 2026-12-31".
func DaysText(from, to time.Time) string {
	first, last := from.UTC().Format(time.DateOnly), to.Add(-time.Nanosecond).UTC().Format(time.DateOnly)
	if first >= last {
		return "on " + first
	}
	return "from " + first + " to " + last
}

// CatchingUp returns the gap that marks a whole period as incomplete, for a
// history that has not yet read all of Kafka's events.
func CatchingUp(p periods.Period) DataGap {
	return DataGap{From: p.From, To: p.To, Reason: "the history is still reading events from Kafka"}
}
