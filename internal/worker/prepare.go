package worker

import (
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// prepareRun lets the executor of a claimed run work ahead, for example to pull its image.
func (w *worker) prepareRun(r *run.Run) {
	if p, ok := w.o.Executors[r.Kind()].(executor.Preparer); ok {
		p.Prepare(&r.Action)
	}
}
