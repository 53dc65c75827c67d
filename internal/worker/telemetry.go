package worker

import (
	"context"
	"log/slog"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/outputlog"
)

// Tracer exports a span for each attempt. Package tracing makes one; it comes from main, so that
// the scheduler's program does not link OpenTelemetry.
type Tracer struct {
	// Installation goes into all IDs. It is set once Kafka has answered, before the first run.
	Installation string

	// TraceParent returns the W3C traceparent of the attempt's span.
	TraceParent func(r *run.Run) string
	// Export queues the span of an attempt that has ended. It never waits.
	Export func(r *run.Run, worker string, o *run.Outcome)
	// Close sends the spans that are queued.
	Close func(ctx context.Context) error
}

// TraceID returns the ID of a run's trace, as logs show it.
func (t *Tracer) TraceID(id run.ID) string { return id.TraceID(t.Installation).String() }

// TracerOpener returns the tracer that the OTEL_ variables describe, or nil if they turn it off.
type TracerOpener func(ctx context.Context, version string, log *slog.Logger) (*Tracer, error)

func (w *worker) traceParent(r *run.Run) string {
	if w.o.Commands.Tracer == nil {
		return ""
	}
	return w.o.Commands.Tracer.TraceParent(r)
}

// exportSpan leaves an attempt that goes on to the worker that adopts it.
func (w *worker) exportSpan(r *run.Run, o *run.Outcome) {
	if w.o.Commands.Tracer == nil {
		return
	}
	adoptable := r.Kind().Properties().Location != nil
	goesOn := adoptable && o.State == run.StateLost && run.HandsOver(o.Reason)
	if !goesOn {
		w.o.Commands.Tracer.Export(r, w.o.Name, o)
	}
}

// outputLog returns what logs the output of an attempt. It is nil if the worker logs none.
func (w *worker) outputLog(r *run.Run) *outputlog.Attempt {
	if w.o.Commands.OutputLog == nil {
		return nil
	}
	attrs := []slog.Attr{slog.String("job", r.Job), slog.String("run", string(r.ID)), slog.Int("attempt", r.Attempt)}
	if w.o.Commands.Tracer != nil {
		attrs = append(attrs, slog.String("trace_id", w.o.Commands.Tracer.TraceID(r.ID)))
	}
	return w.o.Commands.OutputLog.Attempt(attrs, func(lines int) { w.metrics.linesDropped.Add(float64(lines)) })
}

// alsoTo returns an output that writes to both.
func alsoTo(logged *outputlog.Attempt, out executor.Output) executor.Output {
	if logged == nil {
		return out
	}
	return func(stream string, p []byte) {
		logged.Output(stream, p)
		out(stream, p)
	}
}
