package recovery

import (
	"context"
	"errors"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
)

// Activate removes the passive mark of a Kafka. Its jobs may have run on another one meanwhile, so it first
// records that time as unknown and raises the fences. It calls warn if that fails, or if the jobs have moved.
func Activate(ctx context.Context, t *scan.Topics, warn func(text string)) error {
	if left, _ := topics.MarkedMove(ctx, t); left != nil && left.Done { // the right to read it is not required
		warn("the jobs have moved to " + left.To + `, so they stay paused here. To bring them back with their current state, use "belfry move"`)
	}
	switch err := noteAbsence(ctx, t); {
	case errors.Is(err, owner.ErrCopy):
		return err
	case err != nil && !errors.Is(err, topicadmin.ErrNoTopics):
		warn("if the jobs have run on another Kafka, BELFRY_FENCE may go backwards, and --only-missed may repeat runs: " + err.Error())
	}
	return t.Admin().SetPassive(ctx, false)
}

func noteAbsence(ctx context.Context, t *scan.Topics) (err error) {
	if passive, err := t.Admin().Passive(ctx); err != nil || !passive {
		return err
	}
	if t.Shards, err = t.Admin().Shards(ctx); err != nil {
		return err
	}
	if err := owner.CheckOriginal(ctx, t.Client, t.Names); err != nil {
		return err
	}
	return AddGap(ctx, t.Kafka, t.Names, t.Shards, run.Gap{To: time.Now().UTC(), Reason: run.ReasonMoved})
}
