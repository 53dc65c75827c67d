package tracing

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestCommandsLearnWhatIsSampled(t *testing.T) {
	t.Setenv("OTEL_TRACES_SAMPLER", "parentbased_traceidratio")
	t.Setenv("OTEL_TRACES_SAMPLER_ARG", "0.25")
	exporter := tracetest.NewInMemoryExporter()
	tracer := newTracer(sdktrace.WithSyncer(exporter))
	var sampled, exported []string
	for second := range int64(400) {
		due := time.Unix(second, 0)
		r := &run.Run{ID: run.NewID("a", due, ""), Attempt: 1, NotBefore: due}
		if parent := tracer.TraceParent(r); strings.HasSuffix(parent, "-01") {
			sampled = append(sampled, parent)
		}
		tracer.Export(r, "w", &run.Outcome{StartedAt: due.Add(time.Second), EndedAt: due.Add(time.Minute)})
	}
	for _, span := range exporter.GetSpans() {
		exported = append(exported, fmt.Sprintf("00-%s-%s-01", span.SpanContext.TraceID(), span.SpanContext.SpanID()))
		require.Contains(t, span.Attributes, attribute.Int64("belfry.late_ms", 1000))
	}
	require.Equal(t, sampled, exported)
	require.InDelta(t, 100, len(sampled), 25)
}

func TestInstallationsShareNoIDs(t *testing.T) {
	r := &run.Run{ID: run.NewID("a", time.Unix(0, 0), ""), Attempt: 1}
	idsIn := func(installation string) (trace, span string) {
		tracer := newTracer()
		tracer.Installation = installation
		parts := strings.Split(tracer.TraceParent(r), "-")
		require.Equal(t, tracer.TraceID(r.ID), parts[1])
		return parts[1], parts[2]
	}
	stagingTrace, stagingSpan := idsIn("staging")
	productionTrace, productionSpan := idsIn("production")
	require.NotEqual(t, stagingTrace, productionTrace)
	require.NotEqual(t, stagingSpan, productionSpan)
}
