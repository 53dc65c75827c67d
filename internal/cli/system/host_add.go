package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

type hostAddCmd struct {
	cmdutil.Connection
	Name    string   `arg:"" name:"host" help:"Name of the host and its worker."`
	Cluster string   `required:"" placeholder:"NAME" help:"Cluster whose runs the host executes."`
	Label   []string `placeholder:"NAME=VALUE" help:"A label by which jobs can choose this host (runs_on). The label \"host\" with the host's name is always set."`
	Address []string `placeholder:"HOST:PORT" help:"Where the host connects to (default: what \"belfry up\" advertises, or else --brokers)."`
	Policy  string   `placeholder:"FILE" predictor:"file" help:"Also grant write access to the topics listed in FILE, which is the file of 'belfry worker --policy'."`
	Replace bool     `help:"Make a new file for a host that has joined. The old one stops working at once, unless you add --grace."`
	Grace   string   `placeholder:"TIME" help:"With --replace: how long the old file keeps working, such as 1h or 7d (default: 0)."`
	Expires string   `placeholder:"TIME" help:"With \"belfry up\": how long the file is valid, such as 90d, or never (default 365d)."`
	Yes     bool     `short:"y" help:"Do not ask before jobs move from \"belfry up\" to the host. A script is not asked anyway."`

	Mechanism    string `enum:",SCRAM-SHA-256,SCRAM-SHA-512" default:"" placeholder:"NAME" help:"With an external Kafka: SCRAM-SHA-256 or SCRAM-SHA-512 (default: the one that you log in with, or else SCRAM-SHA-512)."`
	User         string `and:"user" placeholder:"NAME" help:"With an external Kafka: use this SCRAM user instead of making one."`
	PasswordFile string `and:"user" placeholder:"FILE" predictor:"file" help:"File with the password of --user."`
}

func (hostAddCmd) Help() string {
	return "The file contains the address, the trusted certificates, and a credential with the rights of a worker of the cluster. It cannot be printed again. " +
		"Start \"belfry up\" with --hosts-listen, so that hosts can connect. Once a cluster has a host, its jobs run there, and no longer in \"belfry up\", which lets its running commands finish. With an external Kafka, the command creates a SCRAM user with ACLs, or prints what to ask the administrator for.\n\n" +
		"Examples:\n\n    belfry host add web1 --cluster cluster-a > web1.join\n    belfry worker --join web1.join --label role=web    # on web1\n" +
		"    belfry host add web1 --cluster cluster-a --replace --grace 24h > web1.join    # rotate its file"
}

// Run adds a host.
func (c *hostAddCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	if s.OutTTY {
		return cmdutil.UsageError(fmt.Errorf("a join file is secret, so it is not printed on a terminal; add: > %s.join", c.Name))
	}
	labels, err := cmdutil.ParseLabels(c.Label)
	if err := errors.Join(err, cmdutil.CheckAddresses("--address", c.Address, true)); err != nil {
		return cmdutil.UsageError(err)
	}
	if name, set := labels[host.Label]; set && name != c.Name {
		return cmdutil.UsageError(fmt.Errorf("--label: %s is the host's name; choose another label", host.Label))
	}
	o := hosts.NewHost{File: host.File{Name: c.Name, Cluster: c.Cluster, Labels: labels, Brokers: c.Address}, Replace: c.Replace}
	if o.Grace, err = c.grace(); err != nil {
		return cmdutil.UsageError(err)
	}
	if c.Policy != "" {
		p, err := cmdutil.ReadPolicy(c.Policy)
		if err != nil {
			return err
		}
		o.Topics = p.Topics
	}
	return changeHosts(ctx, &c.Connection, s, func(k *cmdutil.Connected, writer *hosts.Writer) error {
		embedded, err := k.Admin.Embedded(ctx)
		switch {
		case err != nil:
			return err
		case embedded:
			err = c.forUp(&o, writer.Registry.Listener)
		default:
			err = c.forKafka(&o, k.Kafka.TLS.Enabled)
		}
		if err != nil {
			return cmdutil.UsageError(err)
		}
		if embedded {
			err = c.confirmMove(ctx, s, direct.NewReader(&k.Topics), &writer.Registry)
		}
		if err != nil {
			return err
		}
		lostRuns := lostRunsWarning(ctx, direct.NewReader(&k.Topics), &writer.Registry, &o)
		f, err := writer.Add(ctx, o)
		if err != nil {
			return err
		}
		if err := printJoinFile(s, &f); err != nil {
			return fmt.Errorf("host %s has joined, but its file was not written; repeat this with --replace: %w", f.Name, err)
		}
		noteJoined(s, &f, o.EndsAt, writer.Registry.Listener)
		noteGrace(s, writer.Registry.Hosts[c.Name])
		warnOfLostRuns(s, lostRuns)
		if lostRuns != "" && o.Grace == 0 {
			s.Note("unless a file was stolen, replace it with --grace, so that running commands keep their results")
		}
		for _, warning := range writer.Warnings {
			s.Note("%s", warning)
		}
		return nil
	})
}

func (c *hostAddCmd) grace() (time.Duration, error) {
	if c.Grace == "" {
		return 0, nil
	}
	if !c.Replace {
		return 0, errors.New("--grace needs --replace, because it applies to the file that is replaced")
	}
	grace, err := tokens.ParseGrace(c.Grace)
	if err != nil {
		return 0, fmt.Errorf("--grace: %w", err)
	}
	return grace, nil
}

// lostRunsWarning names the runs of a host if adding it revokes the file that its worker may be using.
func lostRunsWarning(ctx context.Context, from admin.Reader, r *host.Registry, o *hosts.NewHost) string {
	earlier, taken := r.Hosts[o.File.Name]
	if !taken || !o.Replace {
		return ""
	}
	revoked := earlier.Replace(o.File.User, o.Grace, time.Now()).Revoked
	if len(revoked) == 0 {
		return ""
	}
	revokesLatest := revoked[0].User == earlier.User
	if !revokesLatest && !hosts.MayUseOldFile(ctx, from, &earlier) {
		return ""
	}
	return hosts.LostRunsWarning(ctx, from, earlier.Name)
}

func noteGrace(s *cmdutil.Session, h host.Host) {
	switch end := h.OldFilesEnd(); {
	case end.IsZero():
	case h.Certificate != "":
		s.Note("the old join file works %s. Restart the worker with the new file before then", until(end))
	default:
		s.Note("Kafka users do not expire, so the old join file works until you revoke it. Restart the worker with the new file, and then run: %s", host.RevokeOldCommand(h.Name))
		s.Note(`"belfry status" warns of the old file after %s`, render.When(end))
	}
}

func (c *hostAddCmd) forUp(o *hosts.NewHost, l *host.Listener) (err error) {
	switch {
	case l == nil:
		return errors.New(`"belfry up" does not listen for hosts; start it with --hosts-listen, such as --hosts-listen :9397`)
	case c.User != "" || c.Mechanism != "":
		return errors.New(`--user and --mechanism are for a Kafka; hosts of "belfry up" get a certificate`)
	}
	o.EndsAt, err = joinFileEnd(c.Expires)
	return err
}

// joinFileEnd reads the value of --expires.
func joinFileEnd(expires string) (time.Time, error) {
	lasts, err := cmdutil.Lifetime(cmp.Or(expires, "365d"))
	if err != nil || expires == "never" {
		return time.Time{}, err
	}
	return time.Now().Add(lasts).UTC().Truncate(time.Second), nil
}

// forKafka lets the host connect as this command does, with a credential of its own.
func (c *hostAddCmd) forKafka(o *hosts.NewHost, secure bool) error {
	switch {
	case c.Expires != "" && c.Expires != "never":
		return errors.New(`--expires is for "belfry up"; users of a Kafka do not expire`)
	case c.TLSInsecure:
		return errors.New("a join file must name the trusted certificates, so use --tls-ca instead of --tls-insecure")
	case c.User != "" && c.User == c.SASLUser:
		return errors.New("--user is your own; a host needs one with only a worker's rights")
	}
	f := &o.File
	f.TLS, f.ServerName, f.User, f.Mechanism = secure, c.TLSServerName, c.User, cmp.Or(c.Mechanism, "SCRAM-SHA-512")
	if strings.HasPrefix(c.SASLMechanism, "SCRAM") {
		f.Mechanism = cmp.Or(c.Mechanism, c.SASLMechanism)
	}
	if len(f.Brokers) == 0 {
		f.Brokers = c.Brokers
	}
	if c.TLSCA != "" {
		text, err := textfile.Load(os.Open, c.TLSCA)
		if err != nil {
			return fmt.Errorf("--tls-ca: %w", err)
		}
		f.CA, o.EndsAt = host.Authorities(string(text), time.Now())
	}
	if c.PasswordFile != "" {
		text, err := textfile.Load(os.Open, c.PasswordFile)
		if err != nil {
			return fmt.Errorf("--password-file: %w", err)
		}
		if f.Password = strings.TrimRight(string(text), "\r\n"); f.Password == "" {
			return fmt.Errorf("--password-file: %s is empty", c.PasswordFile)
		}
	}
	return nil
}

func printJoinFile(s *cmdutil.Session, f *host.File) error {
	s.MakeOutputPrivate()
	text, err := f.Encode()
	if err == nil {
		_, err = s.RawOut.Write(text)
	}
	return err
}

func noteJoined(s *cmdutil.Session, f *host.File, endsAt time.Time, l *host.Listener) {
	s.Note("created a join file for host %s (cluster %s, server %s). It is valid %s", f.Name, f.Cluster, strings.Join(f.Brokers, ", "), until(endsAt))
	s.Note("keep the file secret, copy it to the host, and run there: belfry worker --join FILE")
	switch {
	case !f.TLS:
		s.Note("without --tls, the host's runs and their output cross the network unencrypted")
	case l == nil, l.NoWorkers:
	case slices.Contains(l.Clusters, f.Cluster):
		s.Note(`"belfry up" also runs jobs of %s itself, because its --clusters includes that cluster`, f.Cluster)
	default:
		s.Note(`the jobs of cluster %s now run only on the hosts that you add, and wait while those are down. To run them on this machine too, list the cluster in "belfry up --clusters"`, f.Cluster)
	}
}
