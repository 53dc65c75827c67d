package summary

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Job is a job in the list.
type Job struct {
	Name, Description string
	Action            string // empty for a plain command
	RunsOn            string // only for a command, which the list does not show
	Cluster           string
	Labels            []string
	Schedule, Words   string
	Zone              string
	Needs             string // empty for a follower with one need, which Words names
	Notifies          string // the targets of its notices
	Muted             bool
	Holds             []string // their names
	Marks             []view.Mark
	Note              string // more about the first mark
	Wait              string // what an overdue run waits for
	Strip             charts.Strip
	Next, LastSuccess view.Moment
	AfterHold         bool // the next run waits for a hold
	Paused            bool
	InFile            bool   // only an edit resumes it
	Asks              bool   // a run needs a form for its parameters
	Blocked           string // what its needs keep from running

	// Operates and Edits say what the reader of the list of jobs may do with this one.
	Operates, Edits bool
}

// JobOf summarises a job.
func JobOf(j *history.JobRow, c view.Clock) Job {
	def := &j.Job.Job
	l := Job{
		Name: def.Name, Description: def.Description, Cluster: def.Cluster, Schedule: def.Schedule, Zone: def.Timezone,
		Marks: view.HealthOf(j), Strip: charts.StripOf(j.Strip, c), Next: c.Moment(j.Next), LastSuccess: c.Moment(j.LastSuccess), Paused: j.Paused,
		InFile: def.Paused, Asks: len(def.Params) > 0, Wait: j.Wait.String(), Blocked: jobs.BlockedText(j.Blocked), Notifies: run.JobList(def.Targets()),
		Muted: j.Adjustments.Muted(),
	}
	for i := range j.NamedHolds {
		l.Holds = append(l.Holds, j.NamedHolds[i].Name)
	}
	if len(l.Holds) > 0 { // the due time will pass without a run
		l.AfterHold, l.Next = !l.Next.Zero(), view.Moment{}
	}
	for _, key := range slices.Sorted(maps.Keys(def.Labels)) {
		l.Labels = append(l.Labels, key+"="+def.Labels[key])
	}
	l.Words, l.Action = inWords(j), jobs.ActionText(&def.Action)
	if def.Detail() == "" {
		l.RunsOn = phrase.Pairs(def.RunsOn)
	}
	if j.Inherited != nil {
		l.Schedule, l.Zone = j.Inherited.Schedule, j.Inherited.Timezone
	}
	var needs []string
	for _, need := range def.Needs {
		needs = append(needs, need.Job)
	}
	if len(needs) > 1 || def.Follows() == "" {
		l.Needs = run.JobList(needs)
	}
	switch {
	case j.FailuresCapped():
		l.Note = fmt.Sprintf("%d+ in a row", j.FailuresInRow)
	case j.FailuresInRow > 1:
		l.Note = fmt.Sprintf("%d in a row", j.FailuresInRow)
	case j.FailuresInRow == 0 && j.Blocked != nil: // later due times may have succeeded
		l.Note = "run due " + c.Short(j.Blocked.Since)
	}
	return l
}

// WithoutRepeats omits a label that only repeats the job's top folder, and a cluster that repeats that folder
// or a label. A team often gives its name to all three.
func (l Job) WithoutRepeats() Job {
	folder, _, inFolder := strings.Cut(l.Name, "/")
	said := map[string]bool{folder: inFolder}
	var labels []string
	for _, label := range l.Labels {
		_, value, _ := strings.Cut(label, "=")
		repeatsFolder := inFolder && value == folder
		if !repeatsFolder {
			labels = append(labels, label)
		}
		said[value] = true
	}
	l.Labels = labels
	if said[l.Cluster] && l.RunsOn == "" {
		l.Cluster = ""
	}
	return l
}

// inWords describes a job's schedule in words.
func inWords(j *history.JobRow) string {
	compiled, err := j.Job.Job.Compile()
	if j.Inherited != nil {
		compiled, _, err = job.NewCompiler().Inherit(&j.Job.Job, *j.Inherited, nil)
	}
	if err != nil {
		return "invalid schedule"
	}
	if compiled == nil && j.PendingTimers > 0 {
		return view.Counted(j.PendingTimers, "pending timer")
	}
	return ScheduleWords(&j.Job.Job, compiled)
}

// ScheduleWords describes the schedule that a job has or inherits, which may be nil.
func ScheduleWords(j *job.Job, compiled *schedule.Schedule) string {
	switch {
	case j.Follows() != "" && compiled != nil:
		return jobs.ScheduleText(j) + ", " + compiled.Describe()
	case j.Follows() != "":
		return jobs.ScheduleText(j)
	case compiled == nil && j.Timers != nil:
		return "started by timers"
	case compiled == nil:
		return "manual only"
	}
	return compiled.Describe()
}
