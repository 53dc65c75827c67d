package worker

import (
	"bytes"
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// excessTail is how many bytes are kept of the end of each stream of an attempt that is over its job's budget.
const excessTail = 4 << 10

// excess collects the output of an attempt from the moment at which its job's budget was used up.
type excess struct {
	// tails has the end of stdout and of stderr.
	tails [2][]byte
	// dropped counts the bytes before them, and cut those that the attempt's own limit had left out.
	dropped, cut int64
}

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

// send takes each chunk of an attempt; calls must not overlap. Once the job's budget is used up, it keeps only
// the end of the output, and stores that when the attempt ends.
func (o *output) send(chunk run.Output) {
	budgets, now := o.w.budgets, o.w.mono()
	if o.excess == nil && budgets.take(o.r.Job, len(chunk.Data), now) {
		o.store(chunk)
		return
	}
	if o.excess == nil {
		o.excess = &excess{}
	}
	e := o.excess
	before := e.dropped
	e.add(&chunk)
	if e.dropped > before {
		o.noteDropped(e.dropped-before, before == 0, &chunk)
	}
	if !chunk.Last {
		return
	}
	if e.dropped+e.cut > 0 {
		o.store(run.Output{At: chunk.At, CutBytes: e.dropped + e.cut})
	}
	for i, stream := range []string{executor.Stdout, executor.Stderr} {
		if len(e.tails[i]) > 0 {
			o.store(run.Output{At: chunk.At, Stream: stream, Data: e.tails[i]})
		}
	}
	o.store(run.Output{At: chunk.At, Last: true})
}

// noteDropped counts n bytes that the budget has cost. For the attempt's first, it says why in the output, so that
// a person who follows the run does not wait for more.
func (o *output) noteDropped(n int64, first bool, chunk *run.Output) {
	budgets := o.w.budgets
	o.cutBytes += n
	o.w.metrics.outputCut.Add(float64(n))
	isNews := budgets.noteLoss(o.r.Job, o.w.mono())
	if isNews {
		o.w.o.Log.Warn("a job prints more than --output-budget allows, so its runs keep only their last lines", "job", o.r.Job, "output_budget", budgets.size.String())
	}
	if first {
		why := fmt.Appendf(nil, "\nbelfry: this job has printed more than %s an hour on this worker (--output-budget). Only the last lines of this run are kept\n", budgets.size)
		o.store(run.Output{At: chunk.At, Stream: executor.Stderr, Data: why})
	}
}
