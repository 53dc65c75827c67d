package process

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/worker/death"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/inbox"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/status"
	"github.com/belfry-cron/belfry/internal/worker/topics"
)

// Process contains the settings and the services of one worker, as the type of this name does for a scheduler.
//
// Only the goroutine that starts the worker writes these fields, and it does so before it starts any other.
// After that, all goroutines only read them. Each service says who writes and who reads its state.
type Process struct {
	// worker.Options describes these. OnEvent and Log are never nil.
	Kafka                   kafka.Options
	Names                   topic.Names
	Cluster                 string
	Executors               executor.Table
	Successor, SlowWhenIdle bool
	OnEvent                 func(run.Event, run.Run)
	Log                     *slog.Logger

	// Client does all reading but that of the queues.
	Client        *kgo.Client
	Self          *incarnation.Self
	Topics        *topics.Topics
	Inbox         *inbox.Inbox
	Status        *status.Worker
	LastHeartbeat *death.LastHeartbeat
	Metrics       *metrics.Metrics
}
