package worker

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

const (
	// maxOutputBytes and maxOutputChunks bound the output of all runs that waits for
	// Kafka. The client's own bounds are higher and never reached.
	maxOutputBytes  = 32 << 20
	maxOutputChunks = 50_000
	// outputDelivery is how long output waits for Kafka before it is dropped.
	outputDelivery = time.Minute
	// outputLinger is how long chunks of several runs gather before they are sent. It
	// is too short to be noticed by people who follow a run.
	outputLinger = 20 * time.Millisecond

	// largeOutputBytes is the part of the buffer that output beyond job.DefaultOutputLimit
	// may fill. The rest stays free for other runs.
	largeOutputBytes = 8 << 20
	// largeOutputWait is how long such output waits for room before Kafka counts as stalled.
	largeOutputWait = 5 * time.Second
)

// DefaultMaxOutput is the default of Commands.MaxOutput.
const DefaultMaxOutput = 64 * job.MiB

// outputLimit returns the output_limit of r, or this worker's maximum if that is lower.
func (w *worker) outputLimit(r *run.Run) job.Size {
	most := cmp.Or(w.o.Commands.MaxOutput, DefaultMaxOutput)
	if r.OutputLimit > most {
		w.o.Log.Warn("output_limit is above --max-output, which applies instead", "job", r.Job, "output_limit", r.OutputLimit.String(), "max_output", most.String())
	}
	return min(r.OutputLimit, most)
}

func outputLimits() []kgo.Opt {
	return []kgo.Opt{
		kgo.MaxBufferedBytes(2 * maxOutputBytes),
		kgo.MaxBufferedRecords(2 * maxOutputChunks),
		kgo.RecordDeliveryTimeout(outputDelivery),
		kgo.ProducerLinger(outputLinger),
	}
}

// output writes the output of one attempt. A chunk that does
// not fit the buffer is dropped, and the next one says how many bytes are missing.
type output struct {
	w        *worker
	r        run.Run
	seq      int
	missing  int64   // cut since the last chunk that was taken
	cutBytes int64   // cut in all
	sent     int64   // passed to store in all
	stalled  bool    // a wait for room has timed out, and there has been no room since
	excess   *excess // nil until the job's budget is used up
	taken    func()  // called when Kafka has the present chunk; may be nil
}

func (w *worker) newOutput(r run.Run) *output { return &output{w: w, r: r} }

// store writes one chunk. The last chunk is always written, if only to say how many bytes
// are missing.
func (o *output) store(chunk run.Output) {
	o.sent += int64(len(chunk.Data))
	room := o.hasRoom(maxOutputBytes)
	if o.r.OutputLimit > job.DefaultOutputLimit && o.sent > int64(job.DefaultOutputLimit) {
		room = o.awaitRoom()
	}
	if !room {
		n := int64(len(chunk.Data))
		o.missing += n + chunk.CutBytes // the outcome counts the latter already
		o.cutBytes += n
		o.w.metrics.outputCut.Add(float64(n))
	}
	if room && o.missing > 0 || !room && chunk.Last {
		o.produce(run.Output{At: chunk.At, CutBytes: o.missing, Last: !room})
		o.missing = 0
	}
	if room {
		o.produce(chunk)
	}
}

func (o *output) hasRoom(bufferBytes int64) bool {
	cl := o.w.outputs.Client()
	return cl.BufferedProduceBytes() <= bufferBytes && cl.BufferedProduceRecords() <= maxOutputChunks
}

// awaitRoom slows a command down to Kafka's pace, and reports whether there is room for its next chunk.
// A command that prints a large file outruns any Kafka, and would lose most of what its output_limit
// asks for. During an outage the command waits only once.
func (o *output) awaitRoom() bool {
	ctx, cancel := context.WithTimeout(context.Background(), largeOutputWait)
	defer cancel()
	for !o.hasRoom(largeOutputBytes) {
		if o.stalled || !clock.Sleep(ctx, outputLinger) {
			o.stalled = true
			return false
		}
	}
	o.stalled = false
	return true
}

func (o *output) produce(chunk run.Output) {
	chunk.Run, chunk.Attempt, chunk.Fence, chunk.Seq = o.r.ID, o.r.Attempt, o.r.Fence, o.seq
	value, err := topic.EncodeOutput(chunk)
	if err != nil {
		o.w.o.Log.Error("internal error: cannot encode a part of a run's output, so it is missing from the log. Please report this as a bug", "error", err)
		return
	}
	o.seq++
	name, partition := o.w.partitions.ofOutput(string(o.r.ID))
	taken := o.taken
	record := &kgo.Record{Topic: name, Partition: partition, Key: []byte(o.r.ID), Value: value}
	o.w.outputs.TryProduce(context.Background(), record, func(_ *kgo.Record, err error) {
		o.w.outputDenied.Store(kafka.Denied(err))
		if err != nil {
			o.w.metrics.outputCut.Add(float64(len(chunk.Data)))
			o.w.metrics.errors.WithLabelValues(whatOutput, string(kafka.Classify(err))).Inc()
			o.w.warnOfLostOutput(name, o.r.ID, err)
		}
		if taken != nil {
			taken()
		}
	})
}

// warnOfLostOutput logs a chunk that Kafka has not taken. An outage loses thousands, so most are only counted.
func (w *worker) warnOfLostOutput(name string, id run.ID, err error) {
	w.lostOutput.Do(func() {
		w.o.Log.Warn("output is missing from the logs of runs, because it could not be written to Kafka", "topic", name, "run", id, "error", err)
	})
}
