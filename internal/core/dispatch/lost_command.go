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
	// CommandUnknown means that its worker is still silent.
	CommandUnknown CommandState = iota
	CommandRunning
	// CommandEnded means that it has ended, or that no worker will report on it any more.
	CommandEnded
)

// JudgeLost returns what the snapshot shows of the command of a dispatch that was taken from its holder.
func (t *Tracker) JudgeLost(key run.Key, h Holder) CommandState {
	switch w := t.snapshot.Workers[h.Worker]; {
	case w == nil || w.Incarnation < h.Incarnation:
		return CommandUnknown
	case w.Incarnation > h.Incarnation || w.Died || w.Status == member.StatusLeft:
		return CommandEnded
	case w.Status == member.StatusGone || w.Unheard:
		return CommandUnknown
	case t.lacks(w, key, h.Claim):
		return CommandEnded
	}
	return CommandRunning
}
