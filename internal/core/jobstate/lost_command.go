package jobstate

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// MaxLostCommands limits JobState.LostCommands. At the limit, the oldest is forgotten.
const MaxLostCommands = 100

// LostCommand is a command that may still be running, although its run has ended as lost.
type LostCommand struct {
	ID      run.ID    `json:"run"`
	Fence   int64     `json:"fence" bound:"count"`
	Due     time.Time `json:"due"`
	Cluster string    `json:"cluster" bound:"job.MaxCluster"`
	// Host is set for a child.
	Host string `json:"host,omitempty" bound:"maxWho"`
	// Holder, Incarnation and Claim are as in Active.
	Holder      string    `json:"holder" bound:"maxWho"`
	Incarnation int64     `json:"incarnation" bound:"count"`
	Claim       int64     `json:"claim,omitzero" bound:"count"`
	LostAt      time.Time `json:"lost_at"`
	// Running says that the worker is back, and that its heartbeats list the command. The command then counts for
	// overlap and max_parallel.
	Running bool `json:"running,omitzero"`
	// Cancelled says that the worker was told to end it.
	Cancelled bool `json:"cancelled,omitzero"`
	// NonCompeting says that the command belongs to a timer, a requeue or a backfill. Due times wait for such a command
	// instead of being skipped.
	NonCompeting bool `json:"non_competing,omitzero"`
	// Orphaned is as in Active.
	Orphaned bool `json:"orphaned,omitzero"`
}

// Key returns the key of the dispatch that has started the command.
func (c *LostCommand) Key() run.Key { return run.Key{ID: c.ID, Fence: c.Fence} }

// AddLostCommand remembers the command of a, whose run has ended as lost.
func (st *JobState) AddLostCommand(a *Active, origin admission.Origin, now time.Time) {
	st.LostCommands = append(st.LostCommands, LostCommand{
		ID: a.ID, Fence: a.Fence, Due: a.Due.UTC(), Cluster: a.Cluster, Host: a.Host,
		Holder: a.Holder, Incarnation: a.Incarnation, Claim: a.Claim,
		LostAt: now.UTC(), Cancelled: a.Cancel != "", NonCompeting: !origin.Rights().Competes, Orphaned: a.Orphaned,
	})
	st.LostCommands = st.LostCommands[max(0, len(st.LostCommands)-MaxLostCommands):]
}

// FindLostCommand returns the lost command of a run, or nil.
func (st *JobState) FindLostCommand(id run.ID) *LostCommand {
	if i := slices.IndexFunc(st.LostCommands, func(c LostCommand) bool { return c.ID == id }); i >= 0 {
		return &st.LostCommands[i]
	}
	return nil
}

// ForgetLostCommand removes the lost command of a run.
func (st *JobState) ForgetLostCommand(id run.ID) {
	st.LostCommands = slices.DeleteFunc(st.LostCommands, func(c LostCommand) bool { return c.ID == id })
	if len(st.LostCommands) == 0 {
		st.LostCommands = nil
	}
}
