package roles

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// role contains the settings that schedulers and workers share.
type role struct {
	Name         string `placeholder:"NAME" env:"BELFRY_NAME" help:"Name of this process. It must be unique and stay the same after a restart (default: derived from the host's name)."`
	CreateTopics bool   `negatable:"" default:"true" env:"BELFRY_CREATE_TOPICS" help:"Create missing topics."`
	Shards       int32  `placeholder:"N" env:"BELFRY_SHARDS" help:"Number of groups (shards) into which jobs are split among schedulers. It is set once, when the topics are created (default 8)."`
	MetricsAddr  string `placeholder:"HOST:PORT" env:"BELFRY_METRICS_ADDR" help:"Serve /metrics, /healthz and /readyz at this address."`
	Quiet        bool   `short:"q" env:"BELFRY_QUIET" help:"Do not log each run."`
	pprofFlag
}

type pprofFlag struct {
	PprofAddr string `placeholder:"HOST:PORT" env:"BELFRY_PPROF_ADDR" help:"Serve Go's profiles at this address, below /debug/pprof/. They need no login, so use a loopback address."`
}

// node returns what every role needs. name is one that no other process on
// the host has.
func (r *role) node(s *cmdutil.Session, c *cmdutil.Connection, name string) (process.Options, error) {
	crashed := watchCrashes(s, name)
	o, err := c.Options(s)
	if err != nil {
		return process.Options{}, err
	}
	o.ClientID = "belfry-" + r.Name
	registry := prometheus.NewRegistry()
	o.DNSCache = kafka.NewDNSCache()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return process.Options{
		Name: r.Name, Host: cmdutil.Hostname(), Version: cmdutil.CurrentVersion().Belfry, Zones: tzdata.Version(),
		Keeper: []string{"belfry", cmdutil.KeeperWord}, Shim: []string{"belfry", cmdutil.ShimWord}, ReportDeath: true, Drivers: s.Drivers,
		Kafka: o, FindLogin: c.FindLogin, Wait: c.Wait, Names: c.Names(),
		CreateTopics: r.CreateTopics, Shards: r.Shards,
		MetricsAddr: r.MetricsAddr, PprofAddr: r.PprofAddr, Registry: registry, Log: s.Log, Crashed: crashed,
		LogProblem: s.LogProblem, StateDir: stateDir(),
	}, nil
}

// nameWait is how long claimName waits for the temporary folder.
const nameWait = 30 * time.Second

// claimName chooses the member's name if none is set: base, or base-2, base-3
// and so on if other processes on this host use the earlier ones. A lock holds
// the name until the process ends, so a restarted process gets it back.
func (r *role) claimName(base string) (release func(), err error) {
	if r.Name != "" {
		return func() {}, nil
	}
	dir := cmdutil.HostFolder()
	if err := blocking.Run(context.Background(), new(blocking.Guard), "", nameWait, cmdutil.MakeHostFolder); err != nil {
		return nil, fmt.Errorf("choosing a name: %w; you can set one with --name", err)
	}
	const most = 1000
	for n := 1; n <= most; n++ {
		name := base
		if n > 1 {
			name = fmt.Sprintf("%s-%d", base, n)
		}
		f, err := os.OpenFile(filepath.Join(dir, name+".lock"), os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return nil, fmt.Errorf("choosing a name: %w; you can set one with --name", err)
		}
		if unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
			r.Name = name
			return func() { _ = f.Close() }, nil // the end of the process also releases the lock
		}
		_ = f.Close() // nothing was written to it
	}
	return nil, fmt.Errorf("choosing a name: %d Belfry processes are already running on this host; set one with --name", most)
}

// jobPaths are the values of --jobs.
type jobPaths []string

// split splits the list of a settings file, which arrives as lines, and removes empty and repeated paths.
func (p jobPaths) split() (paths []string) {
	for path := range strings.SplitSeq(strings.Join(p, "\n"), "\n") {
		if path != "" && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// leadFlag is the flag for the lead.
type leadFlag struct {
	Lead time.Duration `default:"${lead=5s}" env:"BELFRY_LEAD" help:"How long before its due time a run is handed to a worker; 0 waits for the due time."`
}

// Validate is called by kong.
func (f *leadFlag) Validate() error {
	if f.Lead < 0 || f.Lead > shard.MaxLead {
		return fmt.Errorf("--lead %s: must be between 0 and %s", f.Lead, shard.MaxLead)
	}
	return nil
}

// slotFlags contains the flags that say how many runs a worker takes, and which.
type slotFlags struct {
	Slots       int           `default:"8" env:"BELFRY_SLOTS" help:"How many commands may run at a time, not counting retries. The default is exceeded while the slots are stuck. A number that you set is a hard limit."`
	RetrySlots  int           `default:"2" env:"BELFRY_RETRY_SLOTS" help:"How many retries may run at a time, in addition to --slots."`
	HeavySlots  int           `default:"2" env:"BELFRY_HEAVY_SLOTS" help:"How many runs of jobs with \"class: heavy\" may run at a time, in addition to --slots. With 0, they share the other slots."`
	CallSlots   int           `default:"2000" env:"BELFRY_CALL_SLOTS" help:"How many HTTP calls, Kafka messages and Kubernetes Jobs may run at a time, in addition to --slots. With 0, they share the other slots."`
	SlotReserve int           `default:"25" placeholder:"PERCENT" env:"BELFRY_SLOT_RESERVE" help:"Percentage of the slots that is kept for jobs without a run in progress, so that one job cannot take them all; 0 turns that off. Without this flag, only numbers of slots that you set have a reserve (default: ${default})."`
	SoftSlots   bool          `env:"BELFRY_SOFT_SLOTS" help:"Treat the numbers of slots that you set like the defaults: reserve none, and exceed them while runs are stuck."`
	Label       []string      `placeholder:"NAME=VALUE" env:"BELFRY_LABEL" help:"Worker label that jobs can select with runs_on. Repeat the flag or use commas for several."`
	Drain       time.Duration `default:"30s" env:"BELFRY_DRAIN" help:"How long running commands may continue when the worker is stopped."`

	labels map[string]string // set by Validate
	limits claim.Limits      // set by AfterApply
}

// AfterApply is called by kong. It finds out which numbers the user has set, because those are hard limits.
func (f *slotFlags) AfterApply(parsed *kong.Context) error {
	pools := map[string]run.Queue{"slots": run.QueueRuns, "retry-slots": run.QueueRetries, "heavy-slots": claim.QueueHeavy, "call-slots": claim.QueueCalls}
	f.limits = claim.Limits{}
	for _, flag := range parsed.Flags() {
		pool, isNumber := pools[flag.Name]
		soft := f.SoftSlots || !isSet(parsed, flag)
		if isNumber && soft {
			f.limits.Soft = append(f.limits.Soft, pool)
		}
		if flag.Name == "slot-reserve" && isSet(parsed, flag) {
			f.limits.Reserve = &f.SlotReserve
		}
	}
	return nil
}

// isSet reports whether a flag has its value from the command line, the settings file or its variable.
func isSet(parsed *kong.Context, flag *kong.Flag) bool {
	given := slices.ContainsFunc(parsed.Path, func(p *kong.Path) bool { return p.Flag == flag })
	return given || slices.ContainsFunc(flag.Envs, func(name string) bool { return os.Getenv(name) != "" })
}

// Validate is called by kong.
func (f *slotFlags) Validate() error {
	if f.Slots < 0 || f.RetrySlots < 0 || f.Slots+f.RetrySlots == 0 {
		return fmt.Errorf("--slots and --retry-slots must be 0 or more, and not both 0, but they are %d and %d", f.Slots, f.RetrySlots)
	}
	if f.HeavySlots < 0 {
		return fmt.Errorf("--heavy-slots %d: must not be negative", f.HeavySlots)
	}
	if f.CallSlots < 0 || f.CallSlots > claim.MaxSlots {
		return fmt.Errorf("--call-slots %d: must be between 0 and %d", f.CallSlots, claim.MaxSlots)
	}
	if f.SlotReserve < 0 || f.SlotReserve > 100 {
		return fmt.Errorf("--slot-reserve %d: must be a percentage between 0 and 100", f.SlotReserve)
	}
	var err error
	f.labels, err = cmdutil.ParseLabels(f.Label)
	return err
}
