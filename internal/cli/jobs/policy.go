package jobs

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

// PolicyCmd is "belfry policy".
type PolicyCmd struct {
	Check policyCheckCmd `cmd:"" help:"Show which jobs a policy refuses."`
}

type policyCheckCmd struct {
	cmdutil.OutputFlag
	Policy string   `arg:"" predictor:"file" help:"File with the policy of a worker."`
	Files  []string `arg:"" name:"file" predictor:"file" help:"Job files or folders of job files."`
	cmdutil.RecursiveFlag
}

func (policyCheckCmd) Help() string {
	return "Shows what a worker with --policy POLICY would do. The exit code is 1 if it would refuse a job. The command does not need Kafka.\n\n" +
		"Examples:\n\n    belfry policy check worker-policy.yaml jobs.d/"
}

// refusedJob is a job that a policy refuses.
type refusedJob struct {
	Job string `json:"job"`
	Why string `json:"why"`
}

// Run checks jobs against a policy.
func (c *policyCheckCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	p, err := cmdutil.ReadPolicy(c.Policy)
	if err != nil {
		return cmdutil.UsageError(err)
	}
	set, err := ReadSet(ctx, s, c.Depth(), c.Files)
	if err != nil {
		return err
	}
	refused := []refusedJob{}
	for i := range set.Jobs {
		if why := p.Refuses(&set.Jobs[i]); why != "" {
			refused = append(refused, refusedJob{set.Jobs[i].Name, why})
		}
	}
	if c.Output == "json" {
		err = s.PrintJSON(refused)
	} else {
		t := render.NewTable("JOB", "REFUSED BY…")
		for _, r := range refused {
			t.Add(r.Job, r.Why)
		}
		err = s.Table(t, cmdutil.Counted(len(set.Jobs), "job")+" allowed")
	}
	if err == nil && len(refused) > 0 {
		err = cmdutil.WithExitCode(cmdutil.ExitFailed, fmt.Errorf("the policy refuses %d of %s", len(refused), cmdutil.Counted(len(set.Jobs), "job")))
	}
	return err
}
