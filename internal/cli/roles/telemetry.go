package roles

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/outputlog"
)

// flushWait is how long a process that ends waits for the collector, and for the reader of its log.
const flushWait = 3 * time.Second

// telemetryFlags say what a worker tells collectors of logs and traces.
type telemetryFlags struct {
	LogOutput bool `env:"BELFRY_LOG_OUTPUT" help:"Also write the output of runs to stdout, as lines of the log."`
	Traces    bool `env:"BELFRY_TRACES" help:"Export an OpenTelemetry span for each attempt, by OTLP over HTTP, as the OTEL_* variables say."`
}

// telemetry is what those flags have opened.
type telemetry struct {
	// session replaces that of the command, which stays usable after close.
	session   *cmdutil.Session
	outputLog *outputlog.Log
	tracer    *worker.Tracer
}

// openTelemetry applies the flags. The caller must close the result.
func (f *telemetryFlags) openTelemetry(ctx context.Context, s *cmdutil.Session) (*telemetry, error) {
	t := &telemetry{session: s}
	if f.LogOutput {
		t.queueStdout()
	}
	if !f.Traces {
		return t, nil
	}
	var err error
	t.tracer, err = s.OpenTracer(ctx, cmdutil.CurrentVersion().Belfry, t.session.Log)
	if err != nil {
		t.close()
		return nil, cmdutil.UsageError(fmt.Errorf("--traces: %w", err))
	}
	return t, nil
}

// queueStdout sends all that goes to stdout through one queue. Output can fill a pipe at once, and
// the process's own lines would then hold its runs up.
func (t *telemetry) queueStdout() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a reader that leaves must not end the process
	s := *t.session
	t.outputLog = outputlog.New(s.RawOut, func(w io.Writer) slog.Handler { return render.NewLogger(w, slog.LevelInfo, s.JSONLog).Handler() })
	s.Out = render.NewScreen(t.outputLog)
	if sameFile(s.RawOut, s.RawErr) { // as under systemd
		s.Err = render.NewScreen(t.outputLog)
		s.Log = render.NewLogger(s.Err, s.Level, s.JSONLog)
	}
	t.session = &s
}

func sameFile(a, b io.Writer) bool {
	stat := func(w io.Writer) (info os.FileInfo) {
		if file, ok := w.(*os.File); ok {
			info, _ = file.Stat() // nil is like no other file
		}
		return info
	}
	return os.SameFile(stat(a), stat(b))
}

func (t *telemetry) close() {
	if t.tracer != nil {
		ctx, cancel := context.WithTimeout(context.Background(), flushWait)
		defer cancel()
		if err := t.tracer.Close(ctx); err != nil {
			t.session.Log.Warn("cannot export the last traces before exiting. Runs are not affected", "error", err)
		}
	}
	if t.outputLog != nil {
		ctx, cancel := context.WithTimeout(context.Background(), flushWait)
		defer cancel()
		t.outputLog.Close(ctx)
	}
}
