package tracing

import (
	"context"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker"
)

func newTracer(options ...sdktrace.TracerProviderOption) *worker.Tracer {
	t := &worker.Tracer{}
	provider := sdktrace.NewTracerProvider(append(options, sdktrace.WithIDGenerator(derivedIDs{t}))...)
	s := spans{provider.Tracer("github.com/belfry-cron/belfry")}
	t.TraceParent, t.Export, t.Close = s.traceParent, s.export, provider.Shutdown
	return t
}

// runKey is the context key of the *run.Run whose span is started.
type runKey struct{}

// derivedIDs is the SDK's generator of IDs.
type derivedIDs struct{ tracer *worker.Tracer }

// NewIDs implements sdktrace.IDGenerator.
func (d derivedIDs) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	r := ctx.Value(runKey{}).(*run.Run)
	return trace.TraceID(r.ID.TraceID(d.tracer.Installation)), r.ID.SpanID(d.tracer.Installation, r.Attempt)
}

// NewSpanID implements sdktrace.IDGenerator.
func (d derivedIDs) NewSpanID(ctx context.Context, _ trace.TraceID) trace.SpanID {
	_, span := d.NewIDs(ctx)
	return span
}

type spans struct{ tracer trace.Tracer }

func (s spans) start(r *run.Run, options ...trace.SpanStartOption) (context.Context, trace.Span) {
	return s.tracer.Start(context.WithValue(context.Background(), runKey{}, r), r.Job, options...)
}

// traceParent starts a span only to ask the sampler. A span that does not end is not exported.
func (s spans) traceParent(r *run.Run) string {
	ctx, _ := s.start(r)
	headers := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, headers)
	return headers["traceparent"]
}

func (s spans) export(r *run.Run, workerName string, o *run.Outcome) {
	started := o.StartedAt
	if started.IsZero() {
		started = o.EndedAt
	}
	_, span := s.start(r, trace.WithTimestamp(started), trace.WithSpanKind(trace.SpanKindConsumer))
	span.SetAttributes(
		attribute.String("belfry.job", r.Job),
		attribute.String("belfry.run", string(r.ID)),
		attribute.Int("belfry.attempt", r.Attempt),
		attribute.String("belfry.trigger", string(r.Trigger)),
		attribute.String("belfry.cluster", r.Cluster),
		attribute.String("belfry.worker", workerName),
		attribute.String("belfry.due", r.Due.UTC().Format(time.RFC3339Nano)),
		attribute.Int64("belfry.late_ms", max(0, started.Sub(r.NotBefore).Milliseconds())),
		attribute.String("belfry.outcome", string(o.State)),
		attribute.String("belfry.exit", o.Exit()),
	)
	if o.State != run.StateSucceeded && o.State != run.StateCancelled {
		span.SetStatus(codes.Error, strings.ToValidUTF8(run.Ending(o), "")) // protobuf would refuse the whole batch
	}
	span.End(trace.WithTimestamp(o.EndedAt))
}
