package output

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// completeOutput is like readOutput. It begins with the history's chunks, as far as Kafka has deleted them.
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

// keptOutput calls each for the history's chunks that come before one from Kafka, or for all if that is nil.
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

func precedes(a, b *run.Output) bool {
	if a.Attempt != b.Attempt {
		return a.Attempt < b.Attempt
	}
	return a.Seq < b.Seq
}
