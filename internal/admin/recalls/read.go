package recalls

import (
	"context"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// OfRequest returns the recall for a pause, a hold, a skip or a cancellation, which describes the
// dispatched runs that the request should stop. It returns nil for other requests.
func OfRequest(r *run.Request) []Recall {
	switch {
	case r.Type == run.RequestHold:
		return []Recall{{Job: r.Job, Cause: ByHold}}
	case r.Type == run.RequestPause:
		return []Recall{{Job: r.Job, Cause: ByPause, At: r.Until}}
	case r.Type == run.RequestSkip && !r.Due.IsZero():
		return []Recall{{Job: r.Job, Cause: BySkip, At: r.Due}}
	case r.Type == run.RequestCancel:
		return []Recall{{Job: r.Job, Cause: ByCancel, Runs: []run.ID{r.Run}}}
	}
	return nil
}

// readRuns reads from the states of the recalls' jobs their unfinished and their latest runs, among which Set.Wait looks for
// those that are not back yet. After an edit, it leaves out the runs that already have the new settings.
func readRuns(ctx context.Context, t *scan.Topics, recalls []Recall) (runs []ledger.Run, err error) {
	byJob := map[string]Recall{}
	for _, c := range recalls {
		byJob[c.Job] = c
	}
	stored, err := states.ReadNamed(ctx, t, maps.Keys(byJob))
	for name, st := range stored.Jobs {
		// The step that reads an edit recalls all runs with the old settings.
		editWasRead := byJob[name].Cause == ByEdit && st.Version == byJob[name].Version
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

// mayBeUncommitted returns the run that a scheduler may be dispatching with the settings from before an
// edit, so that the edit waits for it too. The state does not show that run while its commit hangs in an
// outage, and afterwards it can start before its recall arrives.
func mayBeUncommitted(c Recall, st *jobstate.JobState) []ledger.Run {
	undecided := c.At.After(st.Through)
	if c.Cause != ByEdit || st.Paused || !undecided {
		return nil
	}
	return []ledger.Run{{
		ID: run.NewID(c.Job, c.At, ""), Job: c.Job, Due: c.At, State: run.StateQueued,
		Attempts: []ledger.Attempt{{Number: 1}},
	}}
}

// ReaderOf returns the Reader that asks Kafka.
func ReaderOf(t *scan.Topics) Reader {
	return func(ctx context.Context, recalls []Recall) ([]ledger.Run, error) { return readRuns(ctx, t, recalls) }
}
