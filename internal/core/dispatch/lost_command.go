package dispatch

import (
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A worker that is cut off from Kafka lets most commands continue, while their runs end as lost. When it is
// back, its heartbeats list them again.

// CommandState is what a snapshot shows of the command of a lost run.
type CommandState uint8

// The states of such a command.
const (
	// CommandUnknown means that its worker is gone.
	CommandUnknown CommandState = iota
	// CommandUnchanged means that what was known still holds. Its worker is silent, but not yet gone. To a scheduler
	// that has just started, a worker that has been dead for minutes looks the same.
	CommandUnchanged
	CommandRunning
	// CommandEnded means that it has ended, or that no worker will report on it any more.
	CommandEnded
)

// JudgeLost returns whether the command of a lost run is still running on h, as far as the current snapshot
// shows. It is asked when a started run is taken from its holder. If the command may go on, the shard asks
// again with each snapshot, until it has ended or is forgotten.
func (t *Tracker) JudgeLost(key run.Key, h Holder) CommandState {
	switch w := t.snapshot.Workers[h.Worker]; {
	case w == nil || w.Incarnation < h.Incarnation:
		return CommandUnknown
	case w.Incarnation > h.Incarnation || w.Died || w.Status == member.StatusLeft:
		return CommandEnded
	case w.Status == member.StatusGone:
		return CommandUnknown
	case w.Unconfirmed: // a scheduler that was cut off has only just read its old heartbeats
		return CommandUnchanged
	case t.lacks(w, key, h.Claim):
		return CommandEnded
	case w.Status == member.StatusSilent:
		return CommandUnchanged
	}
	return CommandRunning
}
