package output

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// DefaultBudget is the default of worker.Commands.OutputBudget, unless MaxOutput is higher. An hourly job with
// 16 MiB stays below it, even with three retries.
const DefaultBudget = 64 * job.MiB

const (
	budgetPeriod = time.Hour
	// overBudgetFor is how long heartbeats name a job after it has lost output.
	overBudgetFor = 10 * time.Minute
	// pruneBudgetsEvery is how often the jobs are forgotten whose budgets are full again.
	pruneBudgetsEvery = time.Minute
)

// jobBudgets limits how much output each job may store in an hour, so that one job cannot fill Kafka's disks.
// Each job has a bucket that refills steadily. The goroutines of runs take from them, and the heartbeats read
// which jobs have lost output. All times are by the worker's monotonic clock.
type jobBudgets struct {
	size job.Size

	mu sync.Mutex
	// fullAt is when the budget of each job is full again, and lostAt when a job last lost output.
	fullAt, lostAt map[string]time.Duration
	prunedAt       time.Duration
}

// newJobBudgets returns budgets that allow each job size bytes an hour. A worker has one for all of its runs.
func newJobBudgets(size job.Size) *jobBudgets {
	return &jobBudgets{size: size, fullAt: map[string]time.Duration{}, lostAt: map[string]time.Duration{}}
}

// take charges a job for n bytes of output, before the chunk is written. If they exceed what is left of its
// budget, it charges nothing and returns false.
func (b *jobBudgets) take(name string, n int, now time.Duration) (granted bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.prune(now)
	refill := time.Duration(float64(budgetPeriod) * float64(n) / float64(b.size))
	fullAt := max(b.fullAt[name], now) + refill
	if fullAt-now > budgetPeriod {
		return false
	}
	b.fullAt[name] = fullAt
	return true
}

// noteLoss records that output of a job was dropped because of its budget, so that heartbeats name the job.
// first is true if the job had lost nothing lately, and the caller then logs a warning.
func (b *jobBudgets) noteLoss(name string, now time.Duration) (first bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, known := b.lostAt[name]
	b.lostAt[name] = now
	return !known
}

// exceeded returns the jobs that have lost output within about overBudgetFor, for each heartbeat. They are
// sorted by name, and cut off at member.MaxLimitedJobs.
func (b *jobBudgets) exceeded(now time.Duration) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.prune(now)
	names := slices.Sorted(maps.Keys(b.lostAt))
	return names[:min(len(names), member.MaxLimitedJobs)]
}

// prune forgets the jobs whose budgets are full again and the losses that are old, so that the maps do not
// grow for ever. take and exceeded call it with mu held, and it does its work at most once a minute.
func (b *jobBudgets) prune(now time.Duration) {
	if now-b.prunedAt < pruneBudgetsEvery {
		return
	}
	b.prunedAt = now
	maps.DeleteFunc(b.fullAt, func(_ string, at time.Duration) bool { return at <= now })
	maps.DeleteFunc(b.lostAt, func(_ string, at time.Duration) bool { return now-at > overBudgetFor })
}
