package embedded

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// Options are the settings of the embedded broker that come from the command line.
type Options struct {
	// Dir is the data folder, or empty to keep everything in memory. Listen is the broker's address.
	Dir, Listen string
	// WithHosts says that hosts may log in.
	WithHosts bool
	Names     topic.Names
	Registry  *prometheus.Registry
	Log       *slog.Logger
}

// BrokerOptions returns the options with which to start the broker. They tell it what Belfry's topics mean: which
// writes it must sync to disk, which it may refuse when the disk is full, and which must outlast a long downtime.
func BrokerOptions(o Options) broker.Options {
	b := broker.Options{Dir: o.Dir, Listen: o.Listen, Registry: o.Registry, Log: o.Log}
	b.HeartbeatTopics = []string{o.Names.Members(), o.Names.Control()}
	b.Dispensable = func(name string) bool { return strings.HasPrefix(name, o.Names.Output("")) }
	rules := syncRules{o.Names}
	b.Durable, b.SyncSoon, b.Bulk = rules.durable, rules.result, rules.bulk
	// After a crash, these topics tell the shards which runs have started. If a laptop was off for two days and its
	// last heartbeats were deleted, every run that it had claimed would count as started.
	b.ExpireLater = []string{o.Names.Members(), o.Names.Control(), o.Names.Events()}
	if o.WithHosts {
		b.HostUsers = host.UserPrefix
	}
	return b
}

// Watch reports the state of the broker in two ways. /readyz fails while the broker cannot accept or store records. The
// optional part for disk space is down while the broker refuses the output of jobs, because the disk of dir is nearly
// full.
func Watch(ctx context.Context, p *process.Process, b *broker.Broker, dir string) {
	p.Health.Add("broker").Observe(func(now time.Time) []readiness.Reason {
		full, failing := b.WriteFailures()
		return readiness.Broker{Accepting: b.Accepting(), Full: full, Failing: failing}.Reasons(now)
	})
	p.OpenPart(ctx, lifecycle.Part{Name: lifecycle.PartDisk, Try: func(context.Context, *lifecycle.Group) lifecycle.Result {
		if b.LowOnSpace().IsZero() {
			return lifecycle.Result{}
		}
		return lifecycle.Result{Err: fmt.Errorf("the disk of %s is full. Delete other files there", dir), Cause: lifecycle.Outage}
	}})
}

// ServerFolder returns the folder within the data folder dir that has the history. It returns "" if dir is empty, and
// everything is in memory.
func ServerFolder(dir string) string {
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, "server")
}
