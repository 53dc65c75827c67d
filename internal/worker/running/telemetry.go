package running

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

// traceParent returns the W3C traceparent that an attempt is given at its start, or "" if tracing is off.
func (u *Runner) traceParent(r *run.Run) string {
	if u.cfg.Tracer == nil {
		return ""
	}
	return u.cfg.Tracer.TraceParent(r)
}

// exportSpan queues the span of an attempt that has ended here, if tracing is on. An attempt that is handed
// over gets no span from this worker, because the worker that adopts it exports one.
func (u *Runner) exportSpan(r *run.Run, o *run.Outcome) {
	if u.cfg.Tracer == nil {
		return
	}
	adoptable := r.Kind().Properties().Location != nil
	goesOn := adoptable && o.State == run.StateLost && run.HandsOver(o.Reason)
	if !goesOn {
		u.cfg.Tracer.Export(r, u.cfg.Self.Name, o)
	}
}

// outputLog returns what copies the output of an attempt to the worker's stdout, for --log-output. It is
// called once for each attempt. Without that flag it returns nil, whose methods do nothing.
func (u *Runner) outputLog(r *run.Run) *outputlog.Attempt {
	if u.cfg.OutputLog == nil {
		return nil
	}
	attrs := []slog.Attr{slog.String("job", r.Job), slog.String("run", string(r.ID)), slog.Int("attempt", r.Attempt)}
	if u.cfg.Tracer != nil {
		attrs = append(attrs, slog.String("trace_id", u.cfg.Tracer.TraceID(r.ID)))
	}
	return u.cfg.OutputLog.Attempt(attrs, func(lines int) { u.cfg.Metrics.LinesDropped.Add(float64(lines)) })
}

// alsoTo returns an output that writes to logged and then to out, for an attempt that is about to start. If
// logged is nil, it returns out itself.
func alsoTo(logged *outputlog.Attempt, out executor.Output) executor.Output {
	if logged == nil {
		return out
	}
	return func(stream string, p []byte) {
		logged.Output(stream, p)
		out(stream, p)
	}
}
