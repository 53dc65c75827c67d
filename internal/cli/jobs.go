package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
)

type jobsCmd struct {
	backendFlags
	answer
	Cluster string `placeholder:"NAME" help:"Only jobs of this cluster."`
}

func (jobsCmd) Help() string {
	return "Examples:\n\n    belfry jobs\n    belfry jobs --cluster cluster-b -o json"
}

// jobAnswer is the answer of jobs about one job.
type jobAnswer struct {
	admin.JobState
	// AsideWhy explains why the job is set aside, or is empty.
	AsideWhy string `json:"set_aside_why,omitempty"`
}

// Run lists jobs.
func (c *jobsCmd) Run(ctx context.Context, s *session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	s.progress.say("reading the jobs")
	found, err := k.JobStates(ctx, admin.JobFilter{Cluster: c.Cluster})
	if err != nil {
		return err
	}
	jobs := make([]jobAnswer, 0, len(found.Jobs))
	for _, j := range found.Jobs {
		a := jobAnswer{JobState: j}
		if j.Aside != "" {
			a.AsideWhy = run.Words(j.Aside)
		}
		jobs = append(jobs, a)
	}
	if c.Output == "json" {
		return s.asJSON(jobs)
	}
	none := "there are no jobs; \"belfry apply -f FILE\" adds some"
	if c.Cluster != "" {
		none = "there are no jobs of cluster " + c.Cluster
	}
	if err := s.table(jobsTable(jobs), none); err != nil {
		return err
	}
	for _, j := range jobs {
		if j.Aside != "" {
			s.note("%s", setAside(j.Job.Job.Name, j.Aside))
		}
	}
	if found.Unlisted > 0 {
		s.note("%d more jobs are set aside, but their names are not known", found.Unlisted)
	}
	return nil
}

// jobsTable has the column ACTION only if a job does something other than run a command on any worker.
func jobsTable(jobs []jobAnswer) *table {
	columns := []string{"JOB…", "CLUSTER…", "SCHEDULE…", "ZONE…", "NEXT", "NOW", "LAST", "ENDED"}
	if slices.ContainsFunc(jobs, func(j jobAnswer) bool { return admin.ActionText(&j.Job.Job.Action) != "" }) {
		columns = append(columns, "ACTION…")
	}
	t := newTable(columns...)
	for _, j := range jobs {
		def := &j.Job.Job
		zone := def.Timezone
		if j.Inherited != nil {
			zone = j.Inherited.Timezone
		}
		row := []string{
			def.Name, def.Cluster, orDash(admin.ScheduleText(def)), zone, when(j.Next),
			doing(&j.JobState, time.Now()), last(&j.JobState), lastAt(&j.JobState), orDash(admin.ActionText(&def.Action)),
		}
		t.add(row[:len(columns)]...)
	}
	return t
}

// setAside says that a job is set aside, why, and what to do about it.
func setAside(job, why string) string {
	text := fmt.Sprintf("job %s is set aside and does not run: %s", job, run.Words(why))
	if why == run.ReasonOversized {
		text += "; it continues when you apply a new definition"
	}
	return text
}

// doing says what the job is doing now.
func doing(j *admin.JobState, now time.Time) string {
	for _, r := range j.Active {
		if r.State == run.StateStarted {
			return "running"
		}
	}
	switch {
	case j.Aside != "":
		return "set aside"
	case j.Paused:
		return "paused"
	case len(j.Active) == 0:
		return "-"
	case j.Active[0].State != run.StateWaiting && j.Active[0].NotBefore.After(now):
		return "staged"
	}
	return string(j.Active[0].State)
}

func last(j *admin.JobState) string {
	if j.Last == nil {
		return "-"
	}
	return string(j.Last.State)
}

func lastAt(j *admin.JobState) string {
	if j.Last == nil {
		return "-"
	}
	return when(j.Last.EndedAt)
}
