package worker_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/worker"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// flood writes 1 MiB after each signal, and then ends.
type flood struct {
	began   chan struct{}
	letGo   chan struct{}
	written chan struct{}
}

const floodBytes = 1 << 20

func (*flood) Capabilities() run.Capabilities { return run.Capabilities{} }

func (f *flood) Run(_ context.Context, _ executor.Attempt, out executor.Output) run.Outcome {
	o := run.Outcome{State: run.StateSucceeded, StartedAt: time.Now().UTC()}
	f.began <- struct{}{}
	<-f.letGo
	out(executor.Stdout, bytes.Repeat([]byte("x"), floodBytes))
	f.written <- struct{}{}
	<-f.letGo
	out(executor.Stdout, []byte("the end"))
	o.EndedAt = time.Now().UTC()
	return o
}

// TestOutputWithoutKafka lets runs write more output than the client can buffer
// while Kafka does not answer. The runs must continue, and the output must say
// what is missing.
func TestOutputWithoutKafka(t *testing.T) {
	inWorld(t, func(w *world) {
		const n = 36
		f := &flood{began: make(chan struct{}, n), letGo: make(chan struct{}), written: make(chan struct{}, n)}
		stop := w.start(f, func(o *worker.Options) { o.Slots = n })
		runs := map[run.ID]run.Run{}
		for i := range n {
			r := newRun(fmt.Sprintf("flood-%d", i), 0)
			runs[r.ID] = r
			w.stage(r)
		}
		for range n {
			<-f.began
		}
		heal := w.fault(kmsg.Produce.Int16())
		for range n {
			f.letGo <- struct{}{}
			<-f.written
		}
		require.NotZero(t, heal(), "the fault did not land")
		close(f.letGo)

		cutSaid := map[run.ID]int64{}
		var cutInAll int64
		for id, r := range runs {
			outcome := w.awaitEvent(run.EventFinished, r).Outcome
			require.EqualValues(t, floodBytes+len("the end"), outcome.OutputBytes)
			require.Contains(t, outcome.Tail, "the end")
			cutSaid[id] = outcome.OutputCutBytes
			cutInAll += outcome.OutputCutBytes
		}
		require.NotZero(t, cutInAll, "nothing was cut")
		stop()

		written, cut := map[run.ID]int64{}, map[run.ID]int64{}
		for _, value := range w.read(w.names.Output(cluster)) {
			chunk, err := topic.DecodeOutput(value)
			require.NoError(t, err)
			written[chunk.Run] += int64(len(chunk.Data))
			cut[chunk.Run] += chunk.CutBytes
		}
		for id := range runs {
			require.EqualValues(t, floodBytes+len("the end"), written[id]+cut[id])
			require.Equal(t, cutSaid[id], cut[id], "the outcome and the chunks agree")
		}
	})
}

// largeFlood prints 48 MiB at once, which is more than the worker buffers.
type largeFlood struct{ began, letGo, written chan struct{} }

const largeFloodBytes = 48 << 20

func (*largeFlood) Capabilities() run.Capabilities { return run.Capabilities{} }

func (f *largeFlood) Run(_ context.Context, _ executor.Attempt, out executor.Output) run.Outcome {
	close(f.began)
	<-f.letGo
	started := time.Now().UTC()
	out(executor.Stdout, bytes.Repeat([]byte("x"), largeFloodBytes))
	close(f.written)
	return run.Outcome{State: run.StateSucceeded, StartedAt: started, EndedAt: time.Now().UTC()}
}

// startLargeFlood starts a run with an output_limit of 64 MiB, on a worker that keeps 40.
func startLargeFlood(w *world) (f *largeFlood, r run.Run, stop func()) {
	f = &largeFlood{began: make(chan struct{}), letGo: make(chan struct{}), written: make(chan struct{})}
	stop = w.start(f, func(o *worker.Options) { o.Commands.MaxOutput = 40 * job.MiB })
	r = newRun("large", 0)
	r.OutputLimit = 64 * job.MiB
	w.stage(r)
	<-f.began
	return f, r, stop
}

func TestOutputLimitIsKeptUpToTheMaximum(t *testing.T) {
	inWorld(t, func(w *world) {
		f, r, stop := startLargeFlood(w)
		defer stop()
		close(f.letGo)
		const tail = 64 << 10
		require.EqualValues(t, largeFloodBytes-40<<20-tail, w.awaitEvent(run.EventFinished, r).Outcome.OutputCutBytes)
	})
}

// logLines passes on each line of a log.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestRefusedOutputIsReported(t *testing.T) {
	inWorld(t, func(w *world) {
		warnings := make(logLines, 100)
		stop := w.start(newScript(), func(o *worker.Options) {
			o.Log = slog.New(slog.NewTextHandler(warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
		})
		defer stop()
		w.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: w.names.Output(cluster), Err: kerr.TopicAuthorizationFailed, Count: -1})
		w.stage(newRun("a", 0))

		select {
		case line := <-warnings:
			require.Regexp(t, `output is missing .* topic=w.output.cluster-b .*TOPIC_AUTHORIZATION_FAILED`, line)
		case <-time.After(patience):
			require.Fail(t, "the worker has logged no warning")
		}
		w.await("a heartbeat that reports it", func(_ []run.Event, heartbeats []member.Heartbeat) bool {
			return len(heartbeats) > 0 && heartbeats[len(heartbeats)-1].OutputDenied
		})
	})
}

func TestLargeOutputDoesNotWaitOutAnOutage(t *testing.T) {
	inWorld(t, func(w *world) {
		f, r, stop := startLargeFlood(w)
		defer stop()
		heal := w.fault(kmsg.Produce.Int16())
		close(f.letGo)
		<-f.written
		require.NotZero(t, heal(), "the fault did not land")
		outcome := w.awaitEvent(run.EventFinished, r).Outcome
		require.Less(t, outcome.EndedAt.Sub(outcome.StartedAt), time.Minute)
		require.Greater(t, outcome.OutputCutBytes, int64(40<<20), "most of the buffer stays free for other runs")
	})
}
