package cli

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

type resumeCmd struct{ jobTargets }

func (resumeCmd) Help() string {
	return "If a job is paused in its definition, change the job file instead. " + bulkHelp + "\n\n" +
		"Examples:\n\n    belfry resume backup\n    belfry resume 'reports/*'\n    belfry resume --label team=data"
}

// Run sends the requests.
func (c *resumeCmd) Run(ctx context.Context, s *session) error {
	return c.act(ctx, s, "resume", func(k admin.Backend, j *admin.JobStatus) (_ jobResult, err error) {
		if c.single() {
			found, err := k.JobStatus(ctx, c.Jobs[0])
			if *j = found.JobStatus; err != nil {
				return jobResult{}, err
			}
		}
		// The request is sent whatever the state says, because a pause may be on its way.
		def := &j.Job.Job
		_, err = k.Resume(ctx, def.Name)
		switch {
		case def.Paused:
			return jobResult{Result: "unchanged", text: fmt.Sprintf("%s stays paused, because it is paused in its definition (%s)", def.Name, render.OrDash(def.Source))}, err
		case !j.Paused:
			return jobResult{Result: "unchanged", text: def.Name + " was not paused"}, err
		}
		return jobResult{Result: "resumed", text: def.Name + " is resumed"}, err
	})
}
