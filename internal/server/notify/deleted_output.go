package notify

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// hideDeleted removes deleted output from notices. It is called before each attempt to send them, because
// a notice may wait an hour for its target. If Kafka does not answer, the notices go out without output.
func (s outputSource) hideDeleted(ctx context.Context, notices []run.Notice) {
	var due []time.Time
	for i := range notices {
		if notices[i].Outcome.HasExcerpt() {
			due = append(due, notices[i].Due)
		}
	}
	if s.deletions == nil || len(due) == 0 {
		return
	}
	deleted, err := s.deletions(ctx, slices.MinFunc(due, time.Time.Compare))
	if err != nil {
		s.log.Warn("cannot check whether a user has deleted a run's output, so notices leave the output out until the check works again", "error", err)
	}
	for i := range notices {
		switch n := &notices[i]; {
		case n.Outcome == nil:
		case err != nil:
			n.Outcome = n.Outcome.WithoutOutput()
		case deleted.Has(n.Run):
			n.Outcome = n.Outcome.WithoutOutput()
			n.Outcome.OutputBytes = 0 // or a mail would say that the output is cut
		}
	}
}
