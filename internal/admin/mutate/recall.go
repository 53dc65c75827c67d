package mutate

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// recallsOfRequest returns which dispatched runs a request should stop.
func recallsOfRequest(r *run.Request) []admin.Recall {
	switch {
	case r.Type == run.RequestHold:
		return []admin.Recall{{Job: r.Job, Cause: admin.ByHold}}
	case r.Type == run.RequestPause:
		return []admin.Recall{{Job: r.Job, Cause: admin.ByPause, At: r.Until}}
	case r.Type == run.RequestSkip && !r.Due.IsZero():
		return []admin.Recall{{Job: r.Job, Cause: admin.BySkip, At: r.Due}}
	case r.Type == run.RequestCancel:
		return []admin.Recall{{Job: r.Job, Cause: admin.ByCancel, Runs: []run.ID{r.Run}}}
	}
	return nil
}

// AwaitRecalls waits briefly until workers have given back the runs that written changes concern. It warns of the others.
func (s *Mutator) AwaitRecalls(ctx context.Context, changes ...admin.Change) []admin.RecallWarning {
	return s.recalls(recallsOfChanges(changes, s.now())...).Wait(ctx)
}

// recallsOfChanges returns which dispatched runs the changes should stop or alter.
func recallsOfChanges(changes []admin.Change, now time.Time) (recalls []admin.Recall) {
	compiler := job.NewCompiler()
	for i := range changes {
		switch c := &changes[i]; {
		case c.Kind == admin.Removed:
			recalls = append(recalls, admin.Recall{Job: c.Name, Cause: admin.ByDeletion})
		case c.Before != nil && c.Before.Version() != c.Job.Version():
			edit := admin.Recall{Job: c.Name, Cause: admin.ByEdit, Version: c.Job.Version()}
			due, isDue := compiler.Due(c.Before, now)
			if isDue && !c.Before.Paused && due.Sub(now) <= shard.MaxLead {
				edit.At = due
			}
			recalls = append(recalls, edit)
		}
	}
	return recalls
}

// recalls returns the recalls for which a change must wait. There are none if the caller collects them.
func (s *Mutator) recalls(all ...admin.Recall) *admin.Recalls {
	own := &admin.Recalls{}
	cmp.Or(s.sending.Recalls, own).Add(s.recalledRuns, all...)
	return own
}

// recalledRuns is an admin.RecallReader.
func (s *Mutator) recalledRuns(ctx context.Context, recalls []admin.Recall) (runs []ledger.Run, err error) {
	byJob := map[string]admin.Recall{}
	for _, c := range recalls {
		byJob[c.Job] = c
	}
	states, err := s.topics.StatesOf(ctx, maps.Keys(byJob))
	for name, st := range states.Jobs {
		// The step that reads an edit recalls all runs with the old settings.
		editWasRead := byJob[name].Cause == admin.ByEdit && st.Version == byJob[name].Version
		st.Active = slices.DeleteFunc(st.Active, func(a jobstate.Active) bool {
			hasNewSettings := editWasRead && !a.Recalled()
			awaitsTakeover := a.Takeovers > 0
			waitsWithNewSettings := hasNewSettings && !a.HasStarted()
			return awaitsTakeover || waitsWithNewSettings
		})
		unfinished := health.Unfinished(&st)
		for i := range st.Active {
			unfinished[i].Fence = st.Find(unfinished[i].ID).Fence
		}
		runs = append(runs, unfinished...)
		if editWasRead { // a result does not say which settings its run had
			continue
		}
		runs = append(runs, mayBeUncommitted(byJob[name], &st)...)
		for _, r := range st.Recent {
			runs = append(runs, ledger.Run{ID: r.ID, Job: name, Due: r.Due, State: r.State, EndedAt: r.EndedAt})
		}
	}
	return runs, err
}

// mayBeUncommitted returns the run that a scheduler may be dispatching with the settings from before an edit. The state
// does not show it while that commit hangs in an outage, and afterwards it can start before its recall arrives.
func mayBeUncommitted(c admin.Recall, st *jobstate.JobState) []ledger.Run {
	undecided := c.At.After(st.Through)
	if c.Cause != admin.ByEdit || st.Paused || !undecided {
		return nil
	}
	return []ledger.Run{{
		ID: run.NewID(c.Job, c.At, ""), Job: c.Job, Due: c.At, State: run.StateQueued,
		Attempts: []ledger.Attempt{{Number: 1}},
	}}
}
