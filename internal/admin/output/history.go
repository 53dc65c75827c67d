package output

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// completeOutput calls each for the output of a run, in order. If Kafka has deleted its
// beginning or all of it, the chunks that the history has kept come first.
func completeOutput(ctx context.Context, source *runs.Source, f runs.Ref, attempt int, each func(run.Output) error) error {
	begun := false
	err := readOutput(ctx, source.Topics, f, newCollector(f.ID, attempt, func(o run.Output) error {
		lacksBeginning := o.Seq > 0 || o.Attempt > max(attempt, 1)
		if !begun && lacksBeginning {
			if err := keptOutput(ctx, source, f.ID, attempt, &o, each); err != nil {
				return err
			}
		}
		begun = true
		return each(o)
	}))
	if err != nil || begun {
		return err
	}
	return keptOutput(ctx, source, f.ID, attempt, nil, each)
}

// keptOutput calls each for the chunks of a run's output that the history has kept, up to the first
// chunk that Kafka still has. If before is nil, it passes on all of them.
func keptOutput(ctx context.Context, source *runs.Source, id run.ID, attempt int, before *run.Output, each func(run.Output) error) error {
	var chunks []run.Output
	err := source.History.Read(ctx, func(h runs.HistoryReader) (err error) {
		chunks, err = h.OutputTail(ctx, id)
		return err
	})
	if err != nil {
		return fmt.Errorf("reading the output: %w", err)
	}
	for _, o := range chunks {
		if before != nil && !precedes(&o, before) {
			return nil
		}
		if attempt != 0 && o.Attempt != attempt {
			continue
		}
		if err := each(o); err != nil {
			return err
		}
	}
	return nil
}

// precedes reports whether chunk a comes before chunk b in the output of a run: by attempt, and then by sequence number.
func precedes(a, b *run.Output) bool {
	if a.Attempt != b.Attempt {
		return a.Attempt < b.Attempt
	}
	return a.Seq < b.Seq
}
