package output

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/incarnation"
	"github.com/belfry-cron/belfry/internal/worker/metrics"
	"github.com/belfry-cron/belfry/internal/worker/topics"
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

// DefaultMax is the default of worker.Commands.MaxOutput.
const DefaultMax = 64 * job.MiB

// Config is what a Writer uses.
type Config struct {
	// Kafka must have been created with ClientOptions.
	Kafka *kafka.Writer
	Topic *topics.Topic
	// Max is the highest output_limit that applies.
	Max job.Size
	// Budget is how much output of one job is stored in an hour.
	Budget job.Size

	Self    *incarnation.Self
	Metrics *metrics.Metrics
	Log     *slog.Logger
}

// Writer writes the output of all attempts of a worker to the output topic. Any goroutine may use it.
type Writer struct {
	cfg     Config
	budgets *jobBudgets
	denied  atomic.Bool
	// lossWarnings limits the warnings about lost output. An outage loses thousands of chunks.
	lossWarnings rate.Sometimes
}

// NewWriter returns a writer with a full budget for each job. The partitions of cfg.Topic must have been counted.
func NewWriter(cfg Config) *Writer {
	return &Writer{cfg: cfg, budgets: newJobBudgets(cfg.Budget), lossWarnings: rate.Sometimes{Interval: time.Minute}}
}

// Denied reports whether Kafka's ACLs denied the latest write. Each heartbeat says so.
func (w *Writer) Denied() bool { return w.denied.Load() }

// OverBudget returns the jobs that have recently lost output because of their budgets. Each heartbeat names them.
func (w *Writer) OverBudget() []string { return w.budgets.exceeded(w.cfg.Self.Mono()) }

// Limit returns the output_limit of r, or the worker's maximum if that is lower, in which case it logs a
// warning. The runner calls it before each start.
func (w *Writer) Limit(r *run.Run) job.Size {
	if r.OutputLimit > w.cfg.Max {
		w.cfg.Log.Warn("output_limit is above --max-output, which applies instead", "job", r.Job, "output_limit", r.OutputLimit.String(), "max_output", w.cfg.Max.String())
	}
	return min(r.OutputLimit, w.cfg.Max)
}

// ClientOptions returns the options for the Kafka client that writes output. Its buffer is twice as large as
// what hasRoom allows, so that this package decides what is dropped, and not the client.
func ClientOptions() []kgo.Opt {
	return []kgo.Opt{
		kgo.MaxBufferedBytes(2 * maxOutputBytes),
		kgo.MaxBufferedRecords(2 * maxOutputChunks),
		kgo.RecordDeliveryTimeout(outputDelivery),
		kgo.ProducerLinger(outputLinger),
	}
}

// Attempt writes the output of one attempt. A chunk that does not fit the client's buffer is dropped, and the
// next record says how many bytes are missing. It is not safe for concurrent use.
type Attempt struct {
	w *Writer
	r run.Run
	// taken, if set, is called when Kafka has acknowledged or failed a record that is produced from now on.
	taken func()

	seq      int    // the number of the next chunk
	cutBytes int64  // dropped in all
	missing  int64  // dropped since the last chunk that was produced
	sent     int64  // passed to store in all
	stalled  bool   // a wait for room has timed out, and there has been no room since
	excess   excess // empty while the job has budget left
	// toldOfBudget says that the output has a line about the budget.
	toldOfBudget bool
}

// Attempt returns the writer for the output of r. The run's goroutine calls it once for each attempt.
func (w *Writer) Attempt(r run.Run) *Attempt { return &Attempt{w: w, r: r} }

// SkipTo raises the number of the next chunk to seq, unless it is higher already. It is needed when an earlier
// process has written chunks of the same attempt, because readers skip the numbers that they have seen.
func (o *Attempt) SkipTo(seq int) { o.seq = max(o.seq, seq) }

// CutBytes returns how many bytes this writer has dropped, for the attempt's outcome.
func (o *Attempt) CutBytes() int64 { return o.cutBytes }

// Forward is like Send, for a chunk that a shim has stored and numbered. Until the next Forward, it calls taken
// for each record that Kafka has acknowledged or failed.
func (o *Attempt) Forward(chunk run.Output, taken func()) {
	o.SkipTo(chunk.Seq)
	o.taken = taken
	o.Send(chunk)
}

// Send takes each chunk that the command prints; calls must not overlap. While the job has budget left, it
// passes the chunk on to Kafka. Otherwise it keeps only the end of stdout and stderr, and writes those when
// the budget has room for them or the last chunk arrives.
func (o *Attempt) Send(chunk run.Output) {
	budgets, now := o.w.budgets, o.w.cfg.Self.Mono()
	e := &o.excess
	granted := budgets.take(o.r.Job, len(e.tails[0])+len(e.tails[1])+len(chunk.Data), now)
	if granted {
		o.storeExcess(chunk.At)
		o.store(chunk)
		return
	}
	before := e.dropped
	e.add(&chunk)
	if e.dropped > before {
		o.noteDropped(e.dropped-before, &chunk)
	}
	if chunk.Last {
		o.storeExcess(chunk.At)
		o.store(run.Output{At: chunk.At, Last: true})
	}
}

// storeExcess writes how much was left out while the job was over its budget, and the lines that were kept.
func (o *Attempt) storeExcess(at time.Time) {
	e := o.excess
	o.excess = excess{}
	if e.dropped+e.cut > 0 {
		o.store(run.Output{At: at, CutBytes: e.dropped + e.cut})
	}
	for i, stream := range []string{executor.Stdout, executor.Stderr} {
		if len(e.tails[i]) > 0 {
			o.store(run.Output{At: at, Stream: stream, Data: e.tails[i]})
		}
	}
}

// noteDropped counts n bytes that Send has dropped because the job is over its budget, and logs a warning if
// that is new for the job. The first time, the reason is also written into the attempt's output.
func (o *Attempt) noteDropped(n int64, chunk *run.Output) {
	budgets := o.w.budgets
	o.cutBytes += n
	o.w.cfg.Metrics.OutputCut.Add(float64(n))
	isNews := budgets.noteLoss(o.r.Job, o.w.cfg.Self.Mono())
	if isNews {
		o.w.cfg.Log.Warn("a job prints more than --output-budget allows, so its runs keep only their last lines", "job", o.r.Job, "output_budget", budgets.size.String())
	}
	if !o.toldOfBudget {
		o.toldOfBudget = true
		why := fmt.Appendf(nil, "\nbelfry: this job has printed more than %s an hour on this worker (--output-budget). Output is left out until there is room again\n", budgets.size)
		o.store(run.Output{At: chunk.At, Stream: executor.Stderr, Data: why})
	}
}

// store produces a chunk that has passed the job's budget, or drops it if the client's buffer is full. Only
// output beyond the default output_limit waits for room. After a drop, a record says how many bytes are
// missing. The end of the output is always marked, even if the last chunk is dropped.
func (o *Attempt) store(chunk run.Output) {
	o.sent += int64(len(chunk.Data))
	room := o.hasRoom(maxOutputBytes)
	if o.r.OutputLimit > job.DefaultOutputLimit && o.sent > int64(job.DefaultOutputLimit) {
		room = o.awaitRoom()
	}
	if !room {
		n := int64(len(chunk.Data))
		o.missing += n + chunk.CutBytes // the outcome counts the latter already
		o.cutBytes += n
		o.w.cfg.Metrics.OutputCut.Add(float64(n))
	}
	gapEnds, endIsDropped := room && o.missing > 0, !room && chunk.Last
	if gapEnds || endIsDropped {
		o.produce(run.Output{At: chunk.At, CutBytes: o.missing, Last: !room})
		o.missing = 0
	}
	if room {
		o.produce(chunk)
	}
}

// hasRoom reports whether the output of all runs that waits for Kafka is within bufferBytes and
// maxOutputChunks. It is asked before each chunk is produced.
func (o *Attempt) hasRoom(bufferBytes int64) bool {
	cl := o.w.cfg.Kafka.Client()
	return cl.BufferedProduceBytes() <= bufferBytes && cl.BufferedProduceRecords() <= maxOutputChunks
}

// awaitRoom waits up to largeOutputWait for room in the client's buffer, and reports whether there is some.
// store calls it for output beyond the default output_limit, which slows the command down to Kafka's pace. A
// command that prints a large file outruns any Kafka, and would otherwise lose most of what its output_limit
// asks for. During an outage the command waits only once.
func (o *Attempt) awaitRoom() bool {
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

// produce numbers a chunk and hands it to the Kafka client without waiting, once store has decided to write
// it. If Kafka does not take the record, the loss is counted and logged, and the chunk is not sent again.
func (o *Attempt) produce(chunk run.Output) {
	chunk.Run, chunk.Attempt, chunk.Fence, chunk.Seq = o.r.ID, o.r.Attempt, o.r.Fence, o.seq
	value, err := topic.EncodeOutput(chunk)
	if err != nil {
		o.w.cfg.Log.Error("internal error: cannot encode a part of a run's output, so it is missing from the log. Please report this as a bug", "error", err)
		return
	}
	o.seq++
	taken := o.taken
	o.w.cfg.Kafka.TryProduce(context.Background(), o.w.cfg.Topic.Record(string(o.r.ID), value), func(_ *kgo.Record, err error) {
		o.w.denied.Store(kafka.Denied(err))
		if err != nil {
			o.w.cfg.Metrics.OutputCut.Add(float64(len(chunk.Data)))
			o.w.cfg.Metrics.CountError(metrics.WhatOutput, err)
			o.w.lossWarnings.Do(func() {
				o.w.cfg.Log.Warn("output is missing from the logs of runs, because it could not be written to Kafka", "topic", o.w.cfg.Topic.Name, "run", o.r.ID, "error", err)
			})
		}
		if taken != nil {
			taken()
		}
	})
}

// excessTail is how many bytes are kept of the end of each stream of an attempt that is over its job's budget.
const excessTail = 4 << 10

// excess collects the end of an attempt's output, while its job's budget is used up.
type excess struct {
	// tails has the end of stdout and of stderr.
	tails [2][]byte
	// dropped counts the bytes before them, and cut those that the attempt's own limit had left out.
	dropped, cut int64
}

// add appends a chunk to the tail of its stream, and cuts the tail to at most excessTail bytes, at the start
// of a line if it can. Send calls it for each chunk once the budget is used up.
func (e *excess) add(chunk *run.Output) {
	e.cut += chunk.CutBytes
	tail := &e.tails[0]
	if chunk.Stream == executor.Stderr {
		tail = &e.tails[1]
	}
	*tail = append(*tail, chunk.Data...)
	over := len(*tail) - excessTail
	if over <= 0 {
		return
	}
	if lineEnd := bytes.IndexByte((*tail)[over-1:len(*tail)-1], '\n'); lineEnd >= 0 { // begin with a whole line
		over += lineEnd
	}
	e.dropped += int64(over)
	*tail = append((*tail)[:0], (*tail)[over:]...)
}
