package worker_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// printer prints 700 KB and a last line in each run.
type printer struct{}

const printedLines = 70_000

func (printer) Capabilities() run.Capabilities { return run.Capabilities{} }

func (printer) Run(_ context.Context, _ executor.Attempt, out executor.Output) run.Outcome {
	started := time.Now().UTC()
	out(executor.Stdout, []byte(strings.Repeat("some line\n", printedLines)+"the end\n"))
	return run.Outcome{State: run.StateSucceeded, StartedAt: started, EndedAt: time.Now().UTC()}
}

func TestAJobOverItsBudgetLosesOnlyItsOwnOutput(t *testing.T) {
	inWorld(t, func(w *world) {
		stop := w.start(printer{}, func(o *worker.Options) { o.Commands.OutputBudget = job.MiB })
		var runs []run.Run
		for i, name := range []string{"talker", "talker", "talker", "other"} {
			r := newRun(name, time.Duration(i)*time.Millisecond)
			w.stage(r)
			require.Equal(t, run.StateSucceeded, w.awaitEvent(run.EventFinished, r).Outcome.State)
			runs = append(runs, r)
		}
		w.await("a heartbeat that names the job", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			return slices.ContainsFunc(heartbeats, func(b member.Heartbeat) bool { return slices.Equal(b.OverBudget, []string{"talker"}) })
		})
		stop()

		stored := map[run.ID]string{}
		for _, value := range w.read(w.names.Output(cluster)) {
			chunk, err := topic.DecodeOutput(value)
			require.NoError(t, err)
			stored[chunk.Run] += string(chunk.Data)
		}
		for i, whole := range []bool{true, false, false, true} {
			text := stored[runs[i].ID]
			require.True(t, strings.HasSuffix(text, "some line\nthe end\n"), "run %d has lost its last lines", i)
			require.Equal(t, whole, strings.Count(text, "some line\n") == printedLines, "run %d", i)
			require.Equal(t, whole, !strings.Contains(text, "--output-budget"), "run %d", i)
		}
		require.Less(t, len(stored[runs[1].ID]+stored[runs[2].ID]), 500_000)
	})
}

// pausingPrinter prints as printer does, then one short line after a pause, and then all of it again.
type pausingPrinter struct{ printer }

func (p pausingPrinter) Run(ctx context.Context, a executor.Attempt, out executor.Output) run.Outcome {
	p.printer.Run(ctx, a, out)
	p.printer.Run(ctx, a, out)
	<-time.After(20 * time.Second) // the budget gains 5 KiB
	out(executor.Stdout, []byte("progress\n"))
	<-time.After(time.Second)
	return p.printer.Run(ctx, a, out)
}

func TestARunOverItsBudgetGoesOnWhenThereIsRoom(t *testing.T) {
	inWorld(t, func(w *world) {
		stop := w.start(pausingPrinter{}, func(o *worker.Options) { o.Commands.OutputBudget = job.MiB })
		r := newRun("talker", 0)
		r.OutputLimit = 16 * job.MiB
		w.stage(r)
		w.awaitEvent(run.EventFinished, r)
		stop()

		var stored strings.Builder
		for _, value := range w.read(w.names.Output(cluster)) {
			chunk, err := topic.DecodeOutput(value)
			require.NoError(t, err)
			stored.Write(chunk.Data)
		}
		require.Equal(t, 1, strings.Count(stored.String(), "--output-budget"))
		require.Equal(t, 1, strings.Count(stored.String(), "the end\nprogress\n"))
	})
}
