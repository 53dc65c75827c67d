package roles

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/outputlog"
)

// telemetryFlags say what a worker tells collectors of logs and traces.
type telemetryFlags struct {
	LogOutput bool `env:"BELFRY_LOG_OUTPUT" help:"Also write the output of runs to stdout, as lines of the log."`
	Traces    bool `env:"BELFRY_TRACES" help:"Export an OpenTelemetry span for each attempt, by OTLP over HTTP, as the OTEL_* variables say."`
}

// telemetry is what those flags have opened.
type telemetry struct {
	log       *slog.Logger
	outputLog *outputlog.Log
	tracer    *worker.Tracer
}

// openTelemetry applies the flags. The caller must close the result.
func (f *telemetryFlags) openTelemetry(ctx context.Context, s *cmdutil.Session) (*telemetry, error) {
	t := &telemetry{log: s.Log}
	if f.LogOutput {
		t.outputLog = s.OutQueue
	}
	if !f.Traces {
		return t, nil
	}
	var err error
	t.tracer, err = s.OpenTracer(ctx, cmdutil.CurrentVersion().Belfry, s.Log)
	if err != nil {
		return nil, cmdutil.UsageError(fmt.Errorf("--traces: %w", err))
	}
	return t, nil
}

func (t *telemetry) close() {
	if t.tracer == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), cmdutil.FlushWait)
	defer cancel()
	if err := t.tracer.Close(ctx); err != nil {
		t.log.Warn("cannot export the last traces before exiting. Runs are not affected", "error", err)
	}
}
