package system

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/host"
)

type hostRevokeOldCmd struct {
	cmdutil.Connection
	Names    []string `arg:"" name:"host" help:"Names of the hosts."`
	KeepUser bool     `help:"With an external Kafka, leave the old users and their ACLs to its administrator."`
}

func (hostRevokeOldCmd) Help() string {
	return "Ends the grace period of \"belfry host add --replace --grace\". Run it when the worker uses its new file. " +
		"With an external Kafka, the old file works until you do, because Kafka users do not expire.\n\n" +
		"Examples:\n\n    belfry host revoke-old web1 web2"
}

// Run revokes the replaced join files of hosts.
func (c *hostRevokeOldCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	return changeHosts(ctx, &c.Connection, s, func(k *cmdutil.Connected, writer *hosts.Writer) error {
		for _, name := range c.Names {
			if err := c.revoke(ctx, s, direct.NewReader(&k.Topics), writer, name); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *hostRevokeOldCmd) revoke(ctx context.Context, s *cmdutil.Session, from admin.Reader, writer *hosts.Writer, name string) error {
	warning := ""
	if h := writer.Registry.Hosts[name]; len(h.OldFiles) > 0 && hosts.MayUseOldFile(ctx, from, &h) {
		warning = hosts.LostRunsWarning(ctx, from, name)
	}
	revoked, err := writer.RevokeOld(ctx, name, c.KeepUser)
	if err != nil {
		return err
	}
	if len(revoked) == 0 {
		s.Printf("host %s has no old join file\n", name)
		return nil
	}
	s.Printf("the old join file of host %s is revoked\n", name)
	noteRemainingUsers(s, revoked, c.KeepUser)
	warnOfLostRuns(s, warning)
	return nil
}

func warnOfLostRuns(s *cmdutil.Session, warning string) {
	if warning != "" {
		s.Note("warning: %s", warning)
	}
}

// noteRemainingUsers names the Kafka users of revoked join files that Belfry has not deleted.
func noteRemainingUsers(s *cmdutil.Session, revoked []host.Host, keepUser bool) {
	for _, f := range revoked {
		remains := keepUser || f.External
		if f.Certificate == "" && remains {
			s.Note("ask Kafka's administrator to remove the host's Kafka user %s", f.User)
		}
	}
}
