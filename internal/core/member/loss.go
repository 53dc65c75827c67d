package member

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// LossShownFor is how long heartbeats report a Loss.
const LossShownFor = 24 * time.Hour

// Loss says that Kafka has deleted records before a scheduler could read them, and what that has cost.
type Loss struct {
	// At is when a scheduler has noticed it.
	At time.Time `json:"at"`
	// Runs is the number of unfinished runs that were given up.
	Runs int `json:"runs,omitzero" bound:"count"`
	// DueFrom is set if decisions are lost. The due times from there to At may or may not have run.
	DueFrom time.Time `json:"due_from,omitzero"`
	// Requests is the most requests that can be lost.
	Requests int64 `json:"requests,omitzero" bound:"count"`
}

// Add adds the loss of another shard.
func (l *Loss) Add(other Loss) {
	l.At, l.DueFrom = instant.Latest(l.At, other.At), instant.Sooner(l.DueFrom, other.DueFrom)
	l.Runs += other.Runs
	l.Requests += other.Requests
}
