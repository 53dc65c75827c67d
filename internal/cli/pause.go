package cli

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin"
)

type pauseCmd struct {
	jobTargets
	Reason string `placeholder:"TEXT" help:"Say why; \"belfry show\" and the job's page show it."`
}

func (pauseCmd) Help() string {
	return "The due times of a paused job are skipped, including those that are waiting to start. " +
		"Started runs, their retries, requested runs and backfills continue. " + bulkHelp + "\n\n" +
		"Examples:\n\n    belfry pause backup --reason 'disk swap'\n    belfry pause 'reports/*' --dry-run\n    belfry pause --label team=data"
}

// Run sends the requests.
func (c *pauseCmd) Run(ctx context.Context, s *session) error {
	return c.act(ctx, s, "pause", func(k admin.Backend, j *admin.JobStatus) (jobResult, error) {
		// The request is sent whatever the state says, because a resume may be on its way.
		name, reason := j.Job.Job.Name, c.Reason
		if reason == "" && j.Pause != nil {
			reason = j.Pause.Reason
		}
		sent, err := k.Pause(ctx, name, reason)
		s.noteAll(sent.Warnings)
		r := jobResult{Result: "paused", Stopped: sent.Stopped, Warnings: sent.Warnings, text: name + " is paused"}
		switch {
		case c.single():
			r.text += fmt.Sprintf("; \"belfry resume %s\" resumes it", name)
		case j.Paused:
			r.Result, r.text = "unchanged", name+" was already paused"
		}
		return r, err
	})
}
