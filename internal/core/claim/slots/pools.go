package slots

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The dedicated queues exist only within a worker. They hold the runs that have slots of their
// own, whichever queue these were polled from: those of class heavy, and calls.
const (
	QueueHeavy run.Queue = "heavy"
	QueueCalls run.Queue = "calls"
)

// Limits says how strict a worker's numbers of slots are (limits.go). With the zero value, all are hard limits.
type Limits struct {
	// Soft has the pools whose number is a default.
	Soft []run.Queue
	// Reserve is the percentage of each pool that is kept for jobs without a run in progress. Nil means
	// DefaultReserve for a hard limit, and nothing for a soft one.
	Reserve *int
}

// Config describes the slots of a worker.
type Config struct {
	// Runs and the three beside it are the number of slots in each pool.
	Runs, Retries, Heavy, Calls int
	Limits                      Limits
	Room                        Capacity
	// Executors holds what each of the worker's executors can do.
	Executors map[job.Kind]run.Capabilities
	// LongestLead is the longest time before its due time at which a run takes its slot.
	LongestLead time.Duration
}

// Pools holds all slots of a worker, and the CPU and memory that they share.
type Pools struct {
	cfg                         Config
	runs, retries, heavy, calls Pool
	// underPressure says that the host is short of memory, so that no run
	// starts.
	underPressure bool
	cpu           cpuReading
	// roomNeeded is like Pool.needed, for CPUs and memory.
	roomNeeded held.Mark
}

// New returns pools in which all slots are free.
func New(cfg Config) *Pools {
	pool := func(name run.Queue, slots int) Pool {
		soft := slices.Contains(cfg.Limits.Soft, name)
		return Pool{name: name, limits: newLimits(slots, soft, cfg.Limits.Reserve), longestLead: cfg.LongestLead}
	}
	return &Pools{
		cfg:     cfg,
		runs:    pool(run.QueueRuns, cfg.Runs),
		retries: pool(run.QueueRetries, cfg.Retries),
		heavy:   pool(QueueHeavy, cfg.Heavy),
		calls:   pool(QueueCalls, cfg.Calls),
	}
}

// All returns the four pools: first attempts, retries, heavy runs and calls.
func (p *Pools) All() [4]*Pool { return [4]*Pool{&p.runs, &p.retries, &p.heavy, &p.calls} }

// commandPools returns the pools whose runs use the worker's machine. Calls do not, and may be thousands.
func (p *Pools) commandPools() [3]*Pool { return [3]*Pool{&p.runs, &p.retries, &p.heavy} }

// Announced iterates over the announced runs of all pools. Steps use it to look at the few runs that are about
// to start or are running, without touching the many that wait.
func (p *Pools) Announced(yield func(*held.Run) bool) {
	for _, q := range p.All() {
		for _, h := range q.taken {
			if !yield(h) {
				return
			}
		}
	}
}

// Held returns a new slice of all runs in the queues, with or without a slot, so the caller may settle them
// while it iterates. It is for the rare events that concern every run, such as a drain. It may include runs
// that were settled since the last arrange.
func (p *Pools) Held() (runs []*held.Run) {
	for _, q := range p.All() {
		runs = append(runs, slices.Concat(q.taken, q.Pending(), q.far.runs)...)
	}
	return runs
}

// Named returns the pool of slots with that name, as it is found in an input or a held run. Any unknown name
// means the queue of first attempts.
func (p *Pools) Named(name run.Queue) *Pool {
	for _, q := range p.All() {
		if q.name == name {
			return q
		}
	}
	return &p.runs
}

// For returns the pool of slots that r will use, when it is claimed or adopted. Calls and heavy runs use
// their own if the worker has such slots. All others use that of the queue from which they were polled.
func (p *Pools) For(r *run.Run, polled run.Queue) *Pool {
	switch {
	case p.calls.limits.slots > 0 && p.isCall(r):
		return &p.calls
	case p.heavy.limits.slots > 0 && r.Class == job.ClassHeavy:
		return &p.heavy
	}
	return p.Named(polled)
}

// isCall reports whether the executor of r only makes calls, such as HTTP requests. Such a run takes a call
// slot if there are any, and memory pressure does not hold it back.
func (p *Pools) isCall(r *run.Run) bool { return p.cfg.Executors[r.Kind()].Call }

// MayHold returns how many more runs of a Kafka queue the worker may poll, if it holds at most mostRuns runs
// and mostBytes of records without a slot. It is 0 for a queue without slots, and while too many runs wait for
// a confirmation.
func (p *Pools) MayHold(polled run.Queue, mostRuns, mostBytes int, now held.Now) int {
	q := p.Named(polled)
	if q.limits.slots == 0 {
		return 0
	}
	q.Arrange(now)
	// Any polled run may belong to a dedicated queue, so the runs of those count too.
	var runs, bytes, unconfirmed int
	for _, part := range [...]*Pool{q, &p.heavy, &p.calls} {
		runs, bytes, unconfirmed = runs+part.slotless(), bytes+part.bytes, unconfirmed+part.unconfirmed
	}
	if bytes >= mostBytes || unconfirmed >= q.mostUnconfirmed() {
		return 0
	}
	return max(0, mostRuns-runs)
}
