package mutate

import (
	"context"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// recallsOfRequest returns which dispatched runs a request should stop.
func recallsOfRequest(r *run.Request) []admin.Recall {
	switch {
	case r.Type == run.RequestPause:
		return []admin.Recall{{Job: r.Job, Cause: admin.ByPause, At: r.Until}}
	case r.Type == run.RequestSkip && !r.Due.IsZero():
		return []admin.Recall{{Job: r.Job, Cause: admin.BySkip, At: r.Due}}
	case r.Type == run.RequestCancel:
		return []admin.Recall{{Job: r.Job, Cause: admin.ByCancel, Runs: []run.ID{r.Run}}}
	}
	return nil
}

// recallsOfChanges returns which dispatched runs the changes should stop or alter.
func recallsOfChanges(changes ...admin.Change) (recalls []admin.Recall) {
	for i := range changes {
		switch c := &changes[i]; {
		case c.Kind == admin.Removed:
			recalls = append(recalls, admin.Recall{Job: c.Name, Cause: admin.ByDeletion})
		case c.Before != nil && c.Before.Version() != c.Job.Version():
			recalls = append(recalls, admin.Recall{Job: c.Name, Cause: admin.ByEdit, Version: c.Job.Version()})
		}
	}
	return recalls
}

// recalls returns the recalls for which a change must wait. There are none if the caller collects them.
func (s *Mutator) recalls(ctx context.Context, all ...admin.Recall) *admin.Recalls {
	own := &admin.Recalls{}
	if collected := admin.CollectedRecalls(ctx); collected != nil {
		collected.Add(s.recalledRuns, all...)
	} else {
		own.Add(s.recalledRuns, all...)
	}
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
		unfinished := admin.Unfinished(&st)
		for i := range st.Active {
			unfinished[i].Fence = st.Active[i].Fence
		}
		runs = append(runs, unfinished...)
		if editWasRead { // a result does not say which settings its run had
			continue
		}
		for _, r := range st.Recent {
			runs = append(runs, ledger.Run{ID: r.ID, Job: name, Due: r.Due, State: r.State, EndedAt: r.EndedAt})
		}
	}
	return runs, err
}
