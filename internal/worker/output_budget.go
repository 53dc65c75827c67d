package worker

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// DefaultOutputBudget is the default of Commands.OutputBudget, unless MaxOutput is higher. An hourly job with
// 16 MiB stays below it, even with three retries.
const DefaultOutputBudget = 64 * job.MiB

const (
	budgetPeriod = time.Hour
	// overBudgetFor is how long heartbeats name a job after it has lost output.
	overBudgetFor = 10 * time.Minute
	// pruneBudgetsEvery is how often the jobs are forgotten whose budgets are full again.
	pruneBudgetsEvery = time.Minute
)

// outputBudgets limits how much output each job may store in an hour, so that one job cannot fill Kafka's disks.
// Each job has a bucket that refills steadily. The goroutines of runs take from them, and the heartbeats read
// which jobs have lost output. All times are by the worker's monotonic clock.
type outputBudgets struct {
	size job.Size

	mu sync.Mutex
	// fullAt is when the budget of each job is full again, and lostAt when a job last lost output.
	fullAt, lostAt map[string]time.Duration
	prunedAt       time.Duration
}

func newOutputBudgets(size job.Size) *outputBudgets {
	return &outputBudgets{size: size, fullAt: map[string]time.Duration{}, lostAt: map[string]time.Duration{}}
}

// take charges a job for n bytes. It charges nothing and returns false if they exceed what is left.
func (b *outputBudgets) take(name string, n int, now time.Duration) (granted bool) {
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

// noteLoss is called when output of a job is dropped for its budget. first says that this is news.
func (b *outputBudgets) noteLoss(name string, now time.Duration) (first bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	_, known := b.lostAt[name]
	b.lostAt[name] = now
	return !known
}

// exceeded returns the first of the jobs that have lost output lately.
func (b *outputBudgets) exceeded(now time.Duration) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.prune(now)
	names := slices.Sorted(maps.Keys(b.lostAt))
	return names[:min(len(names), member.MaxLimitedJobs)]
}

func (b *outputBudgets) prune(now time.Duration) {
	if now-b.prunedAt < pruneBudgetsEvery {
		return
	}
	b.prunedAt = now
	maps.DeleteFunc(b.fullAt, func(_ string, at time.Duration) bool { return at <= now })
	maps.DeleteFunc(b.lostAt, func(_ string, at time.Duration) bool { return now-at > overBudgetFor })
}
