package edits

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// AwaitRecalls waits a few seconds until workers have given back the runs that they got before the written changes.
// It returns a warning for each job with runs that may still start with the old settings.
func AwaitRecalls(ctx context.Context, author *change.Author, changes ...Change) []recalls.Warning {
	var pending recalls.Set
	pending.Add(recalls.ReaderOf(author.Topics), recallsOfChanges(changes, author.Now())...)
	return pending.Wait(ctx)
}

// recallsOfChanges returns a recall for each deleted or edited job. Workers get runs ahead of their
// time, so those must be taken back before they start with the old settings.
func recallsOfChanges(changes []Change, now time.Time) (pending []recalls.Recall) {
	compiler := job.NewCompiler()
	for i := range changes {
		switch c := &changes[i]; {
		case c.Kind == Removed:
			pending = append(pending, recalls.Recall{Job: c.Name, Cause: recalls.ByDeletion})
		case c.Before != nil && c.Before.Version() != c.Job.Version():
			edit := recalls.Recall{Job: c.Name, Cause: recalls.ByEdit, Version: c.Job.Version()}
			due, isDue := compiler.Due(c.Before, now)
			if isDue && !c.Before.Paused && due.Sub(now) <= shard.MaxLead {
				edit.At = due
			}
			pending = append(pending, edit)
		}
	}
	return pending
}
