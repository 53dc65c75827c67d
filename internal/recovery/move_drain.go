package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/scheduler/export"
)

// holderSilent is how long a move waits for a heartbeat of a worker that holds a run.
const holderSilent = 10 * time.Second

// drainWhileWorkersLive is export.Drain, but ends early if a worker has died with a run. Only a scheduler can take
// that run away, and all jobs would stand still in vain.
func (m *kafkaMove) drainWhileWorkersLive(ctx context.Context, since time.Time) ([]jobstate.JobState, error) {
	m.report.say("waiting for the old workers to finish or return their runs (--drain %s)", m.drain)
	end := time.Now().Add(m.drain)
	for {
		before, err := m.lastHeartbeats(ctx)
		if err != nil {
			return nil, err
		}
		states, held := export.Drain(ctx, m.from.Kafka, m.from.Names, since, min(time.Until(end), holderSilent))
		if !errors.Is(held, export.ErrHeld) || time.Now().After(end) {
			return states, held
		}
		if err := m.checkHolders(ctx, before); err != nil {
			return nil, err
		}
		m.report.say("still waiting: %v", held)
	}
}

// checkHolders returns export.ErrHeld if a run's worker has sent no heartbeat since an earlier look.
func (m *kafkaMove) checkHolders(ctx context.Context, before map[string]heartbeat) error {
	after, errMembers := m.lastHeartbeats(ctx)
	stored, errStates := states.Read(ctx, m.from, "")
	if err := cmp.Or(errMembers, errStates); err != nil {
		return err
	}
	for name, st := range stored.Jobs {
		for _, a := range st.Active {
			last := after[a.Holder]
			dead := last.at.Equal(before[a.Holder].at) || last.incarnation > a.Incarnation
			if a.WithWorker() && dead {
				return fmt.Errorf("%w: %s has died or lost contact with run %s of %s. Retry the move after a scheduler has resolved that run", export.ErrHeld, a.Holder, a.ID, name)
			}
		}
	}
	return nil
}

type heartbeat struct {
	at          time.Time
	incarnation int64
}

func (m *kafkaMove) lastHeartbeats(ctx context.Context) (map[string]heartbeat, error) {
	roster, err := members.Read(ctx, m.from, members.Filter{All: true})
	last := map[string]heartbeat{}
	for _, one := range roster.Members {
		last[one.ID] = heartbeat{one.At, one.Incarnation}
	}
	return last, err
}
