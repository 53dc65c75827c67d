package roles

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/app/httpserver"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/serving"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/cli/settings"
	"github.com/belfry-cron/belfry/internal/core/host"
)

// upWait is how long the embedded broker may take to start.
const upWait = 30 * time.Second

// UpCmd is "belfry up".
type UpCmd struct {
	Jobs        jobPaths   `sep:"none" placeholder:"FILE|DIR" predictor:"file" env:"BELFRY_JOBS" help:"Apply the jobs of this file or folder, and apply changes within 3 s; can be repeated."`
	Dir         string     `default:"belfry-data" placeholder:"DIR" env:"BELFRY_DIR" help:"Data folder of the embedded broker."`
	MaxSize     folderSize `placeholder:"SIZE" env:"BELFRY_MAX_SIZE" help:"Size of the data folder above which the oldest output and events are deleted early. The value is saved for later starts (default: 4Gi, or twice the folder's size if that is more)."`
	Listen      string     `default:"${brokers}" env:"BELFRY_LISTEN" help:"Address of the embedded broker."`
	Clusters    []string   `placeholder:"NAME" env:"BELFRY_CLUSTERS" help:"Clusters whose jobs run on this machine (default: every cluster without hosts)."`
	NoWorkers   bool       `env:"BELFRY_NO_WORKERS" help:"Run no jobs on this machine, only on hosts that have joined."`
	Prefix      string     `default:"belfry." env:"BELFRY_PREFIX" help:"Prefix of all topic names."`
	MetricsAddr string     `placeholder:"HOST:PORT" env:"BELFRY_METRICS_ADDR" help:"Serve /metrics, /healthz and /readyz at this address."`
	HTTP        string     `name:"http" default:"${http}" placeholder:"HOST:PORT" env:"BELFRY_HTTP" help:"Address of the web interface and the API; \"\" turns them off. If the default port is in use, Belfry chooses another one."`
	Quiet       bool       `short:"q" env:"BELFRY_QUIET" help:"Do not log each run."`
	Verbose     bool       `short:"v" env:"BELFRY_VERBOSE" help:"Show the log and each run on a terminal too."`
	cmdutil.RecursiveFlag
	webFlags
	hostsFlags
	cmdutil.Targets
	historyFlag
	leadFlag
	growthFlag
	slotFlags
	commandFlags
	callFlags
	telemetryFlags
	pprofFlag
	containerFlags
	kubernetesFlags
	cmdutil.MachineFlags
}

// Validate is called by kong, which does not call it for embedded structs if
// there are two.
func (c *UpCmd) Validate() error {
	if c.NoWorkers && len(c.Clusters) > 0 {
		return errors.New("use --clusters or --no-workers, not both: --clusters names the clusters that get a worker on this machine")
	}
	return errors.Join(c.leadFlag.Validate(), c.slotFlags.Validate(), c.checkHosts())
}

func (UpCmd) Help() string {
	return "On a terminal it prints the URL of the web interface, and then only warnings; elsewhere it logs everything. The first Ctrl-C lets running commands finish within --drain; the second one stops at once. The next start continues where this one stopped.\n\n" +
		"Examples:\n\n    belfry init\n    belfry up --jobs jobs.yaml\n    belfry jobs          # in a second terminal"
}

// Run runs everything in this process until it is interrupted.
func (c *UpCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	c.Jobs = c.Jobs.split()
	telemetry, err := c.openTelemetry(ctx, s)
	if err != nil {
		return err
	}
	defer telemetry.close()
	calm := c.calm(s)
	if calm {
		s.Log = render.NewLogger(s.Err, max(s.Level, slog.LevelWarn), false)
		defer c.noteStop(ctx, s)()
	}
	logZone(s.Log)
	r := role{Name: host.UpName, CreateTopics: true, MetricsAddr: c.MetricsAddr, pprofFlag: c.pprofFlag}
	node, err := r.node(s, &cmdutil.Connection{Connection: settings.Connection{Brokers: []string{c.Listen}, Prefix: c.Prefix, Wait: upWait}}, "up-"+c.Listen)
	if err != nil {
		return err
	}
	node.HistoryRetention = time.Duration(c.HistoryRetention)
	if err := c.configureCalls(&node.Settings); err != nil {
		return err
	}
	node.Settings.Kubernetes = c.kubernetes()
	if node.Settings.MicroVM, err = c.Machines(); err != nil {
		return err
	}
	http, login, err := c.pages()
	if err != nil {
		return cmdutil.UsageError(err)
	}
	commands, err := c.commands(s)
	if err != nil {
		return cmdutil.UsageError(err)
	}
	commands.OutputLog, commands.Tracer = telemetry.outputLog, telemetry.tracer
	commands.Privileged, commands.Setuid = true, true // commands may do what whoever starts `up` may do
	if node.Settings.Container, err = c.containers(&commands); err != nil {
		return err
	}
	lines := newLines(s, c.Quiet || calm)
	lines.tracer = telemetry.tracer
	var brokers string
	var pages atomic.Value
	pages.Store("")
	err = app.Up(ctx, app.UpOptions{
		Process: node, Hosts: c.hosts(),
		Dir: c.Dir, MaxSize: int64(c.MaxSize), Listen: c.Listen, Jobs: c.Jobs, Depth: c.Depth(), Clusters: c.Clusters, NoWorkers: c.NoWorkers, SecretFolders: cmdutil.SecretFolders(),
		Slots: c.Slots, RetrySlots: c.RetrySlots, HeavySlots: c.HeavySlots, CallSlots: c.CallSlots, Limits: c.limits,
		Labels: c.labels, Lead: c.Lead, Drain: c.Drain, Commands: commands, MaxQueuePartitions: int(c.MaxQueuePartitions),
		OnListen: func(addrs []string) {
			brokers = strings.Join(addrs, ",")
			s.Log.Info("listening", "brokers", brokers, "data", c.Dir)
		},
		OnSchedule: lines.scheduled, OnRun: lines.ran,
		HTTP: http, Login: login, Who: cmdutil.LocalPrincipal(), Notices: c.SettingsBeside(ctx, c.Jobs),
		OnServe: func(url string) {
			pages.Store(url)
			s.Log.Info("open this URL for the web interface; it works once, and \"belfry open\" prints another", "pages", url)
		},
		OnReady: func() {
			if calm {
				_, _ = io.WriteString(s.Out, c.banner(brokers, fmt.Sprint(pages.Load()))) // the jobs run even if nobody reads it
			}
		},
	})
	return c.explain(err)
}

// pages returns the settings of the web interface, which are empty if it is turned off.
func (c *UpCmd) pages() (httpserver.Options, *serving.Login, error) {
	if c.HTTP == "" && c.Hooks != "" {
		return httpserver.Options{}, nil, errors.New("--hooks needs an address in --http")
	}
	if c.HTTP == "" {
		return httpserver.Options{}, nil, nil
	}
	http, login, err := c.web(c.HTTP)
	http.AnyPort = c.HTTP == cmdutil.DefaultHTTP
	return http, login, err
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address) // an invalid address has none
	return port
}

// explain adds advice to the errors that are particular to up.
func (c *UpCmd) explain(err error) error {
	if failed := cmdutil.ListenError(err); failed != nil {
		if errors.Is(err, syscall.EADDRINUSE) && portOf(failed.Addr.String()) == portOf(c.Listen) {
			err = fmt.Errorf("%w\n  Is another \"belfry up\" running? Choose another address with --listen, "+
				"and set BELFRY_BROKERS to it for the other commands.", err)
		}
		return cmdutil.WithExitCode(cmdutil.ExitFailed, err)
	}
	unreachable := cmdutil.ExitCode(err) == cmdutil.ExitUnreachable
	if unreachable && errors.As(err, new(*lifecycle.PartError)) {
		return cmdutil.WithExitCode(cmdutil.ExitFailed, err)
	}
	if unreachable { // the usual advice is to start this command
		return cmdutil.WithExitCode(cmdutil.ExitFailed, fmt.Errorf("%w\n  The broker in this process did not answer in time. The host is very busy, or its disk is slow.", err))
	}
	return err
}
