package claim

import (
	"github.com/belfry-cron/belfry/internal/core/claim/contact"
	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/claim/slots"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The types of the packages below that the shell uses too.
type (
	Now        = held.Now
	Capacity   = slots.Capacity
	Limits     = slots.Limits
	LaneRecord = contact.LaneRecord
)

// The names of the pools of slots for heavy runs and for calls.
const (
	QueueHeavy = slots.QueueHeavy
	QueueCalls = slots.QueueCalls
)

// Config describes a worker.
type Config struct {
	Name    string
	Cluster string
	// Slots and RetrySlots are how many runs of each queue may be started
	// at a time.
	Slots      int
	RetrySlots int
	// HeavySlots are for the runs of class heavy from both queues, CallSlots for those whose
	// executor makes calls. With 0 they take the slots that they would have otherwise.
	HeavySlots, CallSlots int
	// Limits says how strict these numbers are.
	Limits Limits
	// Labels are matched by the runs_on of runs.
	Labels map[string]string
	// Ahead bounds the runs of each queue that wait for their due times or
	// for a slot, AheadBytes the length of their records; 0 means DefaultAhead
	// and DefaultAheadBytes.
	Ahead, AheadBytes int
	// Room is what runs that are started at the same time may use together.
	Room Capacity
	// Executors holds what each of the worker's executors can do. Nil means one for
	// job.KindExec that declares nothing.
	Executors map[job.Kind]run.Capabilities
	// Lanes is the number of lanes in which the worker heartbeats; 0 means one.
	Lanes int
}

// keeps reports whether r has `on_worker_exit: keep`, and its executor can run it detached from the worker. It
// is asked when the command starts, and when the worker shuts down.
func (c *Config) keeps(r *run.Run) bool {
	return r.OnWorkerExit == job.ExitKeep && c.Executors[r.Kind()].Detaches
}
