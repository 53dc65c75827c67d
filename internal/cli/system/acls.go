package system

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
)

// ACLsCmd is "belfry acls".
type ACLsCmd struct {
	cmdutil.Connection
	cmdutil.OutputFlag
	Role      string `arg:"" enum:"scheduler,worker,server,operator,admin" help:"The role: ${enum}."`
	Principal string `required:"" placeholder:"User:NAME" help:"The Kafka principal that gets the rights."`
	Cluster   string `placeholder:"NAME" help:"The worker's cluster."`
	Policy    string `placeholder:"FILE" predictor:"file" help:"Also grant write access to the topics listed in FILE, which is the file of 'belfry worker --policy'."`
	JobFiles  bool   `help:"Include the rights that 'belfry scheduler --jobs' needs to apply job files."`
	Apply     bool   `help:"Grant the rights instead of printing them. It refuses to add the first ACL to an open topic, which would lock other users out."`
	Force     bool   `help:"With --apply, also add ACLs to topics that are open to everyone. Other Kafka users then lose their access to them."`
}

func (ACLsCmd) Help() string {
	return "Prints the kafka-acls.sh commands that grant the minimum rights to a scheduler, a worker, a server or another role. Create the topics first (\"belfry topics create --timers\"), " +
		"and set \"create_topics: false\" in the belfry.yaml of schedulers, workers and servers.\n\n" +
		"Examples:\n\n    belfry acls scheduler --principal User:belfry-scheduler\n" +
		"    belfry acls worker --cluster cluster-a --principal User:worker-a --apply"
}

// Validate is called by kong.
func (c *ACLsCmd) Validate() error {
	switch {
	case c.Role == "worker" && c.Cluster == "":
		return errors.New("--cluster is missing: a worker's rights are for one cluster")
	case c.Role != "worker" && c.Cluster != "":
		return errors.New("--cluster only applies to the worker role")
	case c.Role != "worker" && c.Policy != "":
		return errors.New("--policy only applies to the worker role")
	case c.Role != "scheduler" && c.JobFiles:
		return errors.New("--job-files only applies to the scheduler role")
	case c.Force && !c.Apply:
		return errors.New("--force requires --apply")
	case !strings.Contains(c.Principal, ":"):
		return errors.New("--principal must have the form TYPE:NAME, such as User:belfry")
	}
	return nil
}

func (c *ACLsCmd) rights() []acl.ACL {
	switch c.Role {
	case "scheduler":
		return acl.SchedulerRights(c.Names(), c.JobFiles)
	case "worker":
		return acl.WorkerRights(c.Names(), c.Cluster)
	case "admin":
		return acl.AdminRights(c.Names())
	case "server":
		return acl.ServerRights(c.Names())
	}
	return acl.OperatorRights(c.Names())
}

// Run prints or grants the ACLs.
func (c *ACLsCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	rights := c.rights()
	if c.Policy != "" {
		p, err := cmdutil.ReadPolicy(c.Policy)
		if err != nil {
			return err
		}
		messages, err := acl.MessageRights(c.Names(), p.Topics)
		if err != nil {
			return fmt.Errorf("%s: %w", c.Policy, err)
		}
		rights = append(rights, messages...)
	}
	if c.Apply {
		k, err := c.Dial(ctx, s)
		if err != nil {
			return err
		}
		defer k.Close()
		o := acl.GrantOptions{Connection: k.Kafka, Force: c.Force, Warn: func(text string) { s.Note("%s", text) }}
		if err := acl.NewAdmin(k.Client, k.Names).GrantSafely(ctx, c.Principal, rights, o); err != nil {
			return err
		}
	} else {
		defer s.Note("%s. With --apply, this command checks for that before it changes anything", acl.FirstACLCaution)
	}
	if c.Output == "json" {
		return s.PrintJSON(rights)
	}
	for _, r := range rights {
		s.Printf("%s   # %s\n", r.Command(c.Principal), r.Why)
	}
	return nil
}
