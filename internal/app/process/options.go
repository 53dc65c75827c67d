package process

import (
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// Options are the settings that every role has.
type Options struct {
	// Name is the member's name. It must be unique among running members and
	// the same after a restart. Host, Version and Zones, the version of the
	// time zone data, are shown to people.
	Name, Host, Version, Zones string

	// Keeper is the command line that starts this program as a keeper. If it is
	// empty, workers have no keeper.
	Keeper []string
	// Shim is the command line that starts it as a shim. If it is empty, no command
	// outlives its worker.
	Shim []string
	// ReportDeath has the keeper tell schedulers if a worker dies. belfry up ignores it.
	ReportDeath bool

	// Drivers are the executors that the program has, and Settings are the values of their flags.
	Drivers  executor.Drivers
	Settings executor.Settings

	// Join is the join file with which a worker connects to Kafka, or nil.
	Join *host.File

	Kafka kafka.Options
	// FindLogin looks for the secret of an embedded broker, again and again while the process waits for that broker.
	// It may be nil.
	FindLogin func() kafka.SASL
	// Wait is how long to wait for a broker at startup.
	Wait  time.Duration
	Names topic.Names

	// CreateTopics allows creating missing topics. Shards is the number of
	// shards; 0 means the existing number, or else the default.
	CreateTopics bool
	Shards       int32

	// HistoryRetention is how long a server's history keeps runs; 0 means the
	// default of package history.
	HistoryRetention time.Duration

	// MetricsAddr is the address of /metrics, /healthz and /readyz, or empty.
	MetricsAddr string
	// PprofAddr is the address of Go's profiles, or empty.
	PprofAddr string
	Registry  *prometheus.Registry
	Log       *slog.Logger
	// Crashed is when the process before this one crashed, zero if it did not.
	Crashed time.Time
	// LogProblem returns why the lines of Log do not reach their reader, or nil. It may be nil itself.
	LogProblem func() error
	// StateDir is a folder of this machine that outlasts a reboot, or empty. A worker records its restarts there,
	// and the machine of its join file. Schedulers and workers record which settings have worked.
	StateDir string
}
