package roles

import (
	"context"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

// growthFlag is shared by the commands that run a scheduler.
type growthFlag struct {
	MaxQueuePartitions uint16 `default:"64" env:"BELFRY_MAX_QUEUE_PARTITIONS" help:"Add partitions to a cluster's Kafka topics as its workers grow in number, up to this many; 0 turns that off. Topics that you resized manually do not grow."`
}

// SchedulerCmd is "belfry scheduler".
type SchedulerCmd struct {
	cmdutil.Connection `set:"wait=2m"`
	role
	leadFlag `set:"lead=35s"`
	growthFlag
	Jobs     jobPaths `sep:"none" placeholder:"FILE|DIR" predictor:"file" env:"BELFRY_JOBS" help:"Apply the jobs of this file or folder, and apply changes within 3 s; can be repeated."`
	Clusters []string `placeholder:"NAME" default:"cluster-a,cluster-b" env:"BELFRY_CLUSTERS" help:"Clusters to create topics for, in addition to those in job files."`
	cmdutil.RecursiveFlag
}

func (SchedulerCmd) Help() string {
	return "Any number of schedulers share the work. When one stops, the others take over its jobs.\n\n" +
		"Examples:\n\n    belfry scheduler --brokers kafka-1:9092,kafka-2:9092 --jobs /etc/belfry/jobs.d"
}

// Run runs a scheduler until it is interrupted.
func (c *SchedulerCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	release, err := c.claimName("scheduler-" + cmdutil.Hostname())
	if err != nil {
		return err
	}
	defer release()
	node, err := c.node(s, &c.Connection, c.Name)
	if err != nil {
		return err
	}
	return app.Scheduler(ctx, app.SchedulerOptions{
		Process: node, Jobs: c.Jobs.split(), Depth: c.Depth(), Clusters: c.Clusters, Lead: c.Lead, MaxQueuePartitions: int(c.MaxQueuePartitions),
		OnEvent: newLines(s, c.Quiet).scheduled,
	})
}
