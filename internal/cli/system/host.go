package system

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// HostCmd is "belfry host".
type HostCmd struct {
	Add    hostAddCmd    `cmd:"" help:"Add a host, and print the file with its credentials for 'belfry worker --join'."`
	List   hostListCmd   `cmd:"" help:"List the hosts that have joined."`
	Renew  hostRenewCmd  `cmd:"" help:"Extend the credentials (join files) of hosts of \"belfry up\"."`
	Remove hostRemoveCmd `cmd:"" help:"Revoke the access of a host."`

	RevokeOld hostRevokeOldCmd `cmd:"" help:"Revoke the join files that were replaced with a grace period."`
}

// changeHosts connects to Kafka and calls act.
func changeHosts(ctx context.Context, c *cmdutil.Connection, s *cmdutil.Session, act func(*cmdutil.Connected, *hosts.Writer) error) error {
	k, err := c.Connect(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	writer, err := hosts.NewWriter(ctx, change.NewAuthor(&k.Topics, cmdutil.LocalPrincipal(), change.Options{}))
	if err != nil {
		return err
	}
	return act(k, writer)
}

type hostListCmd struct {
	cmdutil.Connection
	cmdutil.OutputFlag
}

func (hostListCmd) Help() string {
	return "A host is live while its worker sends heartbeats, down if it does not, and expired if its credentials (join file) have run out. The credentials themselves are not shown.\n\n" +
		"Examples:\n\n    belfry host list\n    belfry host list -o json"
}

// listedHost is a line of `belfry host list`.
type listedHost struct {
	Name      string            `json:"name"`
	Cluster   string            `json:"cluster"`
	State     string            `json:"state"`
	Live      bool              `json:"live"`
	Drained   bool              `json:"drained,omitzero"`
	SeenAt    time.Time         `json:"seen_at,omitzero"`
	Labels    map[string]string `json:"labels,omitempty"`
	User      string            `json:"user"`
	Addresses []string          `json:"addresses"`
	MadeAt    time.Time         `json:"made_at"`
	MadeBy    string            `json:"made_by"`
	EndsAt    time.Time         `json:"ends_at,omitzero"`
	Problem   string            `json:"wrong,omitempty"`
	Remedy    string            `json:"do,omitempty"`

	// OldFileEndsAt is set during the grace period of a replaced join file.
	OldFileEndsAt time.Time `json:"old_file_ends_at,omitzero"`
}

func listHosts(r *host.Registry, members []member.Listed, now time.Time) []listedHost {
	all := []listedHost{}
	for _, h := range r.Sorted() {
		l := listedHost{Name: h.Name, Cluster: h.Cluster, State: "down", User: h.User, Addresses: h.Addresses, MadeAt: h.MadeAt, MadeBy: h.MadeBy, EndsAt: h.EndsAt}
		if i := slices.IndexFunc(members, func(m member.Listed) bool { return m.ID == h.Name }); i >= 0 {
			l.Live, l.SeenAt, l.Labels = members[i].Status == member.StatusLive, members[i].At, members[i].Labels
			l.Drained = members[i].Drained
		}
		if h.Expired(now) {
			l.State = "expired"
		} else if l.Live {
			l.State = "live"
		}
		if end := h.OldFilesEnd(); end.After(now) {
			l.OldFileEndsAt = end
		}
		l.Problem, l.Remedy = r.Problem(&h, now)
		all = append(all, l)
	}
	return all
}

// Run lists hosts.
func (c *hostListCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Connect(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	r, err := hosts.Read(ctx, &k.Topics)
	if err != nil {
		return err
	}
	roster, err := members.Read(ctx, &k.Topics, members.Filter{All: true})
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(hosts.Unlisted(ctx, &k.Topics, &r))) {
		s.Note(`host %[1]s is no longer registered, but its Kafka user still has access. To revoke that, run "belfry host remove %[1]s" without --keep-user`, name)
	}
	all := listHosts(&r, roster.Members, time.Now())
	if c.Output == "json" {
		return s.PrintJSON(all)
	}
	t := render.NewTable("HOST", "CLUSTER", "STATE", "ADDED", "BY", "EXPIRES")
	t.Minor("BY", "ADDED")
	for _, h := range all {
		var ends any = "never"
		if !h.EndsAt.IsZero() {
			ends = h.EndsAt
		}
		if h.Live && h.Drained && s.OutTTY { // programs that read the table know only "live"
			h.State = "drained"
		}
		t.Add(h.Name, h.Cluster, h.State, h.MadeAt, h.MadeBy, ends)
	}
	err = s.Table(t, `no host has joined; "belfry host add NAME --cluster NAME > FILE" adds one`)
	for _, h := range all {
		if h.Problem != "" {
			s.Note("%s. To fix it: %s", h.Problem, h.Remedy)
		}
		if !h.OldFileEndsAt.IsZero() {
			s.Note("the old join file of host %s is in its grace period %s", h.Name, until(h.OldFileEndsAt))
		}
	}
	return err
}

type hostRenewCmd struct {
	cmdutil.Connection
	Names   []string `arg:"" name:"host" help:"Names of the hosts."`
	Expires string   `placeholder:"TIME" help:"How long the files are valid from now on, such as 90d, or never (default 365d)."`
}

func (hostRenewCmd) Help() string {
	return "Existing join files stay valid, and expired ones work again, so you need not copy new ones. A worker whose file had expired must be started again. For a new key, use \"belfry host add --replace --grace 24h\".\n\n" +
		"Examples:\n\n    belfry host renew web1 web2"
}

// Run renews hosts.
func (c *hostRenewCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	endsAt, err := joinFileEnd(c.Expires)
	if err != nil {
		return cmdutil.UsageError(err)
	}
	return changeHosts(ctx, &c.Connection, s, func(_ *cmdutil.Connected, writer *hosts.Writer) error {
		for _, name := range c.Names {
			if err := writer.Renew(ctx, name, endsAt); err != nil {
				return err
			}
			s.Printf("the join file of host %s is valid %s\n", name, until(endsAt))
		}
		return nil
	})
}

type hostRemoveCmd struct {
	cmdutil.Connection
	Name     string `arg:"" name:"host" help:"Name of the host."`
	KeepUser bool   `help:"With an external Kafka, leave the host's user and ACLs to its administrator."`
}

func (hostRemoveCmd) Help() string {
	return "Access is revoked at once, including open connections. Runs that the host has started count as lost, so stop its worker first if you can.\n\n" +
		"Examples:\n\n    belfry host remove web1"
}

// Run removes a host.
func (c *hostRemoveCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	return changeHosts(ctx, &c.Connection, s, func(k *cmdutil.Connected, writer *hosts.Writer) error {
		_, joined := writer.Registry.Hosts[c.Name]
		warning := ""
		if joined {
			warning = hosts.LostRunsWarning(ctx, direct.NewReader(&k.Topics), c.Name)
		}
		unlisted, err := c.revokeUnlisted(ctx, writer)
		if err != nil {
			return err
		}
		h, err := writer.Remove(ctx, c.Name, c.KeepUser)
		if err != nil && joined {
			return err
		}
		warnOfLostRuns(s, warning)
		jobs, errJobs := hosts.RemoveFromJobs(ctx, change.NewAuthor(&k.Topics, cmdutil.LocalPrincipal(), change.Options{}), c.Name)
		if errJobs == nil {
			errJobs = c.nameJobs(ctx, s, k, jobs)
		}
		switch {
		case errJobs != nil:
			return fmt.Errorf("jobs may still expect host %s, so repeat the command: %w", c.Name, errJobs)
		case !joined && len(unlisted) > 0:
			s.Printf("host %s is removed\n", c.Name)
			return nil
		case !joined && len(jobs) == 0:
			return err
		case !joined:
			s.Printf("host %s is removed from %s\n", c.Name, cmdutil.Counted(len(jobs), "job"))
			s.Note("Belfry cannot block this host, because it connects without a join file. Stop its worker, or jobs with \"each: worker\" will run on it again")
			return nil
		}
		s.Printf("host %s is removed\n", h.Name)
		noteRemainingUsers(s, h.Files(), c.KeepUser)
		if h.Certificate != "" && writer.Registry.Listener.UpChooses() && !slices.Contains(writer.Registry.Clusters(), h.Cluster) {
			s.Note(`cluster %s has no hosts left, so after its next restart, "belfry up" will run that cluster's jobs itself. To prevent that, add a host or pause the jobs`, h.Cluster)
			s.Note(`there is one exception: if a job with "each: worker" would match this machine, "belfry up" only runs the cluster's jobs after you add %s to --clusters`, h.Cluster)
		}
		return nil
	})
}

func (c *hostRemoveCmd) revokeUnlisted(ctx context.Context, hosts *hosts.Writer) ([]string, error) {
	if c.KeepUser {
		return nil, nil
	}
	return hosts.RevokeUnlisted(ctx, c.Name)
}

// nameJobs names the jobs that have expected the host, and those whose definitions still name it.
func (c *hostRemoveCmd) nameJobs(ctx context.Context, s *cmdutil.Session, k *cmdutil.Connected, expecting []string) error {
	if len(expecting) > 0 {
		s.Note("these jobs no longer run on %s: %s", c.Name, strings.Join(expecting, ", "))
	}
	all, err := jobs.List(ctx, &k.Topics, jobs.Filter{Mention: c.Name})
	var naming []string
	for _, j := range all {
		if (&jobs.JobState{JobStatus: j}).BoundTo(c.Name) {
			naming = append(naming, j.Job.Job.Name)
		}
	}
	if len(naming) > 0 {
		s.Note(`if another host replaces %s, update the field "hosts" or "runs_on" of these jobs: %s`, c.Name, strings.Join(naming, ", "))
	}
	return err
}
