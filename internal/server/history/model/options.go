package model

import (
	"context"
	"log/slog"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Options are the settings of a history.
type Options struct {
	// Path is the path of the file. SQLite creates two more files with the
	// suffixes -wal and -shm, and this package an empty one with the suffix
	// -lock.
	Path string
	// Names are the names of the topics. Default: those with
	// topic.DefaultPrefix.
	Names topic.Names
	// Shards is the number of shards. Records of a job in the partition of
	// another shard are treated as unreadable; zero disables this check.
	Shards int32
	// KeepFor is how long runs are kept after their end, or after their last event
	// if they have not ended. Default: 90 days.
	KeepFor time.Duration
	// KeepPerJob is the maximum number of ended runs, and of skips, for each
	// job. Default: 10,000.
	KeepPerJob int
	// Now returns the time for the answers of admin.Reader. Default: time.Now.
	Now func() time.Time
	Log *slog.Logger // nil discards messages
	// KafkaProblems, if set, tells Status what keeps Kafka from taking records.
	KafkaProblems func(context.Context) []status.Problem
	// AccessEnds, if set, tells Status which tokens, join files and settings of servers expire.
	AccessEnds func(context.Context) status.AccessEnds
	// Delivery answers for DB.Delivery. It may be nil.
	Delivery func(context.Context) *diagnosis.Delivery
	// Standby describes a passive Kafka. It may be nil, or return nil.
	Standby func(context.Context) *diagnosis.Standby
}
