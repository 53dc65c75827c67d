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
	return "The due times of a paused job are skipped. Runs that have started continue. " + bulkHelp + "\n\n" +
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
		_, err := k.Pause(ctx, name, reason)
		switch {
		case c.single():
			return jobResult{Result: "paused", text: fmt.Sprintf("%[1]s is paused; \"belfry resume %[1]s\" resumes it", name)}, err
		case j.Paused:
			return jobResult{Result: "unchanged", text: name + " was already paused"}, err
		}
		return jobResult{Result: "paused", text: name + " is paused"}, err
	})
}
