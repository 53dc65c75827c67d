package runs

import (
	"cmp"
	"context"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

// chainJobs are the arguments and flags with which a backfill or a repair selects its first jobs.
type chainJobs struct {
	Jobs []string `arg:"" optional:"" name:"job" help:"Names of jobs, or patterns such as 'etl/*'. Times are read and shown in the zone of the first."`
	cmdutil.LabelFlag
	DryRun bool `help:"Only show what would run."`
	Yes    bool `short:"y" help:"Do not ask for confirmation."`
}

func (c *chainJobs) targets() *cmdutil.JobTargets {
	return &cmdutil.JobTargets{Jobs: c.Jobs, BulkFlags: cmdutil.BulkFlags{LabelFlag: c.LabelFlag, DryRun: c.DryRun, Yes: c.Yes}}
}

// Validate is called by kong.
func (c *chainJobs) Validate() error { return c.targets().Validate() }

// resolve replaces the patterns and labels by the names of the jobs that they select, in the order of the arguments.
// With onlyScheduled, it leaves out the jobs without due times, unless they are named.
func (c *chainJobs) resolve(ctx context.Context, s *cmdutil.Session, from admin.Inspector, verb string, onlyScheduled bool) error {
	if len(c.Label) == 0 && !slices.ContainsFunc(c.Jobs, jobs.IsPattern) {
		return nil
	}
	targets := c.targets()
	statuses, err := targets.Choose(ctx, s, from, verb)
	if err != nil {
		return err
	}
	var names []string
	for i := range statuses {
		j := &statuses[i].Job.Job
		mayInherit := statuses[i].Inherited != nil || !targets.KnowsState()
		inherits := j.Follows() != "" && mayInherit
		hasDueTimes := j.Schedule != "" || inherits
		if onlyScheduled && !hasDueTimes && !slices.Contains(c.Jobs, j.Name) {
			s.Note("%s is left out, because it has no schedule", j.Name)
			continue
		}
		names = append(names, j.Name)
	}
	if len(names) == 0 {
		return cmdutil.NotFound("none of the selected jobs has a schedule, so nothing was done")
	}
	position := func(name string) int {
		return slices.IndexFunc(c.Jobs, func(arg string) bool { return jobs.MatchName(arg, name) })
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(position(a), position(b)) })
	c.Jobs = names
	return nil
}
