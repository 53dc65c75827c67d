package system

import (
	"context"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// TopicsCmd is "belfry topics".
type TopicsCmd struct {
	Create topicsCreateCmd `cmd:"" help:"Create missing topics."`
	Plan   topicsPlanCmd   `cmd:"" help:"Print the commands with which an administrator creates the missing topics."`
	List   topicsListCmd   `cmd:"" default:"1" help:"List the topics, and how many runs are waiting."`
	Resize topicsResizeCmd `cmd:"" help:"Add partitions to a cluster's topic or to the heartbeat topic (members)."`
}

// topicsFlags says which topics there should be.
type topicsFlags struct {
	cmdutil.Connection
	Clusters    []string `placeholder:"NAME" default:"cluster-a,cluster-b" env:"BELFRY_CLUSTERS" help:"Clusters to create topics for."`
	Shards      int32    `placeholder:"N" env:"BELFRY_SHARDS" help:"Number of groups (shards) into which jobs are split among schedulers. Changing it later takes a move to other topics (default 8)."`
	Partitions  int32    `placeholder:"N" help:"Partitions of each queue (default 3). If you set this, queues do not grow with their workers."`
	Replication int16    `placeholder:"N" help:"Number of replicas (default: 3 with three or more brokers, and 2 for the members topic)."`
	Timers      bool     `help:"Include the two topics that 'belfry timer' and 'belfry run --at' need."`
	PlaceLanes  bool     `env:"BELFRY_PLACE_LANES" help:"Let Belfry pick two brokers for each partition (lane) of its heartbeat topic, whatever --replication says, so that runs still start when a broker fails."`
}

func (c *topicsFlags) ensureOptions(s *cmdutil.Session) topicadmin.EnsureOptions {
	return topicadmin.EnsureOptions{QueuePartitions: c.Partitions, Replication: c.Replication, PlaceLanes: c.PlaceLanes, Timers: c.Timers, Warn: s.Warn}
}

type topicsCreateCmd struct {
	topicsFlags
	Topic           string `placeholder:"NAME" help:"Instead of Belfry's topics, create this one, for jobs that send Kafka messages. Its retention is 7 days."`
	TimersIfAllowed bool   `env:"BELFRY_TIMERS_IF_ALLOWED" help:"Include the topics for timers, like --timers, but only warn if this Kafka user may not create them."`
}

func (topicsCreateCmd) Help() string {
	return "If Kafka refuses a setting that Belfry can do without, it is left out, and a warning says what that costs. " +
		"Existing topics are checked, but do not change.\n\n" +
		"Examples:\n\n    belfry topics create\n    belfry topics create --clusters cluster-a,cluster-b,cluster-c --partitions 6\n" +
		"    belfry topics create --topic billing.ticks"
}

// Run creates topics.
func (c *topicsCreateCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Dial(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	if c.Topic != "" {
		return c.createForMessages(ctx, s, k.Admin)
	}
	if err := kafka.CheckFeatures(ctx, k.Client); err != nil {
		return err
	}
	if c.TimersIfAllowed && !c.Timers {
		if c.Timers = !k.Admin.CreationDenied(ctx, k.Names.Timers()); !c.Timers {
			s.Note(`this user may not create the topics for timers; if they are missing, ask an administrator to run "belfry topics create --timers"`)
		}
	}
	made, err := k.Admin.EnsureTopics(ctx, c.Clusters, c.Shards, c.ensureOptions(s))
	for _, name := range made {
		s.Printf("+ %s\n", name)
	}
	if err != nil {
		return err
	}
	if len(made) == 0 {
		s.Printf("all topics already exist\n")
	}
	if f, err := k.Admin.Lanes(ctx); err == nil && f.Problem != "" {
		s.Note("%s: %s. To fix it: %s", f.Check, f.Problem, f.Remedy)
	}
	if err = k.Admin.CheckSettings(ctx, c.Clusters, s.Warn); err != nil && !errors.Is(err, topicadmin.ErrCleanupPolicy) {
		s.Note("could not check the topic settings: %v", err)
		return nil
	}
	return err
}

func (c *topicsCreateCmd) createForMessages(ctx context.Context, s *cmdutil.Session, a *topicadmin.Admin) error {
	created, err := a.CreateMessageTopic(ctx, c.Topic, c.Partitions, c.Replication)
	switch {
	case err != nil:
		return err
	case created:
		s.Printf("+ %s\n", c.Topic)
	default:
		s.Printf("%s already exists\n", c.Topic)
	}
	return nil
}

type topicsPlanCmd struct {
	topicsFlags
	cmdutil.OutputFlag
	Minimal bool `help:"Set only the cleanup policy and the retention, for hosted Kafka services that reject other topic settings."`
}

func (topicsPlanCmd) Help() string {
	return "The command does not change anything or need any rights. The output is a shell script, which passes its arguments to each kafka-topics.sh. " +
		"Afterwards, \"belfry topics create\" checks the result.\n\n" +
		"Examples:\n\n    belfry topics plan --clusters prod > topics.sh\n    sh topics.sh --bootstrap-server kafka:9092\n    belfry topics plan --minimal -o json"
}

// Run prints the missing topics.
func (c *topicsPlanCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Dial(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	topics, err := k.Admin.PlanTopics(ctx, c.Clusters, c.Shards, c.ensureOptions(s), c.Minimal)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return s.PrintJSON(append([]topicadmin.NewTopic{}, topics...))
	}
	var partitions int32
	for _, t := range topics {
		partitions += t.Partitions
	}
	s.Printf("# %d missing topics with %d partitions\nset -e\n", len(topics), partitions)
	for _, t := range topics {
		s.Printf("%s\n", t.Command())
	}
	return nil
}

type topicsListCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
}

func (topicsListCmd) Help() string {
	return "WAITING counts the runs that no worker has taken yet, and those that a worker has taken but is late to start.\n\nExamples:\n\n    belfry topics list"
}

// topicAnswer is the answer of topics list about one topic.
type topicAnswer struct {
	Name        string `json:"topic"`
	Cluster     string `json:"cluster,omitempty"`
	Partitions  int32  `json:"partitions"`
	Replication int16  `json:"replication"`
	Offsets     int64  `json:"offsets"`
	Group       string `json:"group,omitempty"`
	Waiting     *int64 `json:"waiting,omitempty"`
	// Wrong says what is wrong with where the partitions lie, Do what mends it.
	Wrong string `json:"wrong,omitempty"`
	Do    string `json:"do,omitempty"`
}

// Run lists topics.
func (c *topicsListCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.OpenWith(ctx, s, c.Dial)
	if err != nil {
		return err
	}
	defer k.Close()
	s.Progress.Say("asking for the topics")
	listed, err := k.Reader.ListTopics(ctx)
	if err != nil {
		return err
	}
	var misplaced topics.Topic
	answers := []topicAnswer{}
	table := render.NewTable("TOPIC", "PARTITIONS", "REPLICAS", "RECORDS", "WAITING")
	table.Minor("RECORDS", "REPLICAS")
	for _, t := range listed {
		a := topicAnswer{
			Name: t.Name, Cluster: t.Cluster, Partitions: t.Partitions,
			Replication: t.Replication, Offsets: t.Offsets, Group: t.Group, Wrong: t.Wrong, Do: t.Do,
		}
		if t.Wrong != "" {
			misplaced = t
		}
		waiting := "-"
		if t.Group != "" {
			a.Waiting = &t.Waiting
			waiting = fmt.Sprint(t.Waiting)
		}
		answers = append(answers, a)
		table.Add(t.Name, fmt.Sprint(t.Partitions), fmt.Sprint(t.Replication), "≤ "+fmt.Sprint(t.Offsets), waiting)
	}
	if c.Output == "json" {
		return s.PrintJSON(answers)
	}
	if err := s.Table(table, "there are no topics with the prefix "+c.Prefix+"; "+
		"\"belfry topics create\" creates them, and \"belfry topics plan\" prints them for an administrator"); err != nil || misplaced.Wrong == "" {
		return err
	}
	s.Printf("\n%s: %s\ndo: %s\n", "lanes of members", misplaced.Wrong, misplaced.Do)
	return nil
}

type topicsResizeCmd struct {
	cmdutil.Connection
	Topics     []string `arg:"" name:"topic" help:"Topics, with or without the prefix, such as runs.cluster-a."`
	Partitions int32    `required:"" placeholder:"N" help:"New number of partitions; it cannot decrease."`
}

func (topicsResizeCmd) Help() string {
	return "Each cluster has two queue topics, for runs and for retries, which need a partition for each worker. A queue that you resize no longer grows by itself. " +
		"Topics that already have enough partitions do not change.\n\n" +
		"You can do this while runs are in progress. The topics that divide jobs among schedulers (shards) cannot be resized, because a job must keep its partition.\n\n" +
		"Lanes are the partitions of the heartbeat topic, which is named \"members\". With three lanes, workers can still start runs while one of three " +
		"brokers is down. Older installations have one lane. To add more, upgrade all schedulers and workers, resize, and restart " +
		"first the schedulers and then the workers.\n\n" +
		"Examples:\n\n    belfry topics resize runs.cluster-a retries.cluster-a --partitions 6\n    belfry topics resize members --partitions 3"
}

// Validate is called by kong.
func (c *topicsResizeCmd) Validate() error {
	if c.Partitions < 1 {
		return errors.New("--partitions must be at least 1")
	}
	return nil
}

// Run resizes topics. It fails if all of them are large enough.
func (c *topicsResizeCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Dial(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	var unchanged []error
	for _, name := range c.Topics {
		switch err := k.Admin.Resize(ctx, name, c.Partitions); {
		case errors.Is(err, topicadmin.ErrLargeEnough):
			unchanged = append(unchanged, err)
		case err != nil:
			return err
		default:
			s.Printf("%s now has %d partitions\n", name, c.Partitions)
		}
	}
	if len(unchanged) == len(c.Topics) {
		return errors.Join(unchanged...)
	}
	return nil
}
