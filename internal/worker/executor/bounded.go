package executor

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// stderrBytes is how much of the end of stderr is searched for the cause of a failure.
const stderrBytes = 16 << 10

// Limits say how much of a run's output is kept, and how it is cut into chunks. The
// zero value of a field means its default.
type Limits struct {
	// HeadBytes is how much is kept from the beginning of both streams together; the
	// default is job.DefaultOutputLimit.
	HeadBytes int

	// TailBytes is how much is kept from the end of each stream, after the head; the
	// default is 64 KiB. Each stream has its own tail, so that a flood on one does not
	// push out the end of the other.
	TailBytes int

	// ChunkBytes bounds a chunk; the default is 64 KiB.
	ChunkBytes int

	// FlushEvery is how long output may wait for its chunk to fill; the default is
	// 100 ms. Package ingest says what else a line waits for before a browser shows it.
	FlushEvery time.Duration
}

func (l Limits) withDefaults() Limits {
	orDefault := func(n *int, d int) {
		if *n <= 0 {
			*n = d
		}
	}
	orDefault(&l.HeadBytes, int(job.DefaultOutputLimit))
	orDefault(&l.TailBytes, 64<<10)
	orDefault(&l.ChunkBytes, 64<<10)
	if l.FlushEvery <= 0 {
		l.FlushEvery = 100 * time.Millisecond
	}
	return l
}

// Bounded cuts a run's output into chunks. The head leaves as it arrives, the tail when
// the command has ended. A chunk between them says how many bytes were left out. Bounded
// has no clock and no lock; Stream adds both.
//
// Chunks keep the order within a stream. Lines of the two streams are in order only
// between chunks: exact order would need a chunk for each line.
type Bounded struct {
	limits Limits
	sink   func(run.Output)

	seq     int
	written int64
	head    int // used part of limits.HeadBytes
	pending [2]pending
	tail    [2]ring
	// last is the end of both streams, for the outcome's Tail, and stderr that of one, for
	// its StderrLine.
	last, stderr ring
	// firstError is for the StderrLine of a success.
	firstError errorFinder
}

// pending is output of one stream that waits to become a chunk.
type pending struct {
	data  []byte
	since time.Time
}

// NewBounded returns a Bounded that passes its chunks to sink, numbered from 0. The sink
// owns each chunk's Data and must fill in its version, run, attempt and fence.
func NewBounded(limits Limits, sink func(run.Output)) *Bounded {
	l := limits.withDefaults()
	return &Bounded{
		limits: l,
		sink:   sink,
		tail:   [2]ring{{limit: l.TailBytes}, {limit: l.TailBytes}},
		last:   ring{limit: run.TailBytes},
		stderr: ring{limit: stderrBytes},
	}
}

// Write takes output that the command wrote to a stream. It does not retain p.
func (b *Bounded) Write(stream string, p []byte, now time.Time) {
	i := indexOf(stream)
	b.written += int64(len(p))
	b.last.write(p)
	if stream == Stderr {
		b.stderr.write(p)
		b.firstError.write(p)
	}
	kept := min(len(p), b.limits.HeadBytes-b.head)
	b.head += kept
	b.tail[i].write(p[kept:])
	for p = p[:kept]; len(p) > 0; {
		w := &b.pending[i]
		if len(w.data) == 0 {
			w.since = now
		}
		n := min(len(p), b.limits.ChunkBytes-len(w.data))
		w.data = append(w.data, p[:n]...)
		p = p[n:]
		if len(w.data) == b.limits.ChunkBytes {
			b.emit(b.take(i))
		}
	}
}

// Waiting reports whether output waits for Flush.
func (b *Bounded) Waiting() bool {
	return len(b.pending[0].data) > 0 || len(b.pending[1].data) > 0
}

// Flush makes chunks of all waiting output, the older first.
func (b *Bounded) Flush() {
	for _, o := range b.takeAll() {
		b.emit(o)
	}
}

// Finish passes on the rest of the output, marks the last chunk, and sets the outcome's
// OutputBytes, OutputCutBytes, Tail and StderrLine. A command without output has no chunk.
// Write must not be called after Finish.
func (b *Bounded) Finish(o *run.Outcome, now time.Time) {
	rest := b.takeAll()
	cut := b.tail[0].lost + b.tail[1].lost
	if cut > 0 {
		rest = append(rest, run.Output{At: now, CutBytes: cut})
	}
	for i := range b.tail {
		for chunk := range slices.Chunk(b.tail[i].bytes(), b.limits.ChunkBytes) {
			rest = append(rest, run.Output{At: now, Stream: nameOf(i), Data: chunk})
		}
	}
	if len(rest) == 0 && b.seq > 0 {
		rest = append(rest, run.Output{At: now})
	}
	for i, chunk := range rest {
		chunk.Last = i == len(rest)-1
		b.emit(chunk)
	}
	o.OutputBytes = b.written
	o.OutputCutBytes = cut
	o.Tail = tailText(b.last.bytes(), b.last.lost > 0)
	if o.State != run.StateSucceeded {
		o.StderrLine = o.CauseIn(string(b.stderr.bytes()))
	} else if o.Status == "" {
		o.StderrLine = withoutPasswords(b.firstError.finish(&b.stderr))
	}
}

// emit numbers a chunk and passes it to the sink.
func (b *Bounded) emit(o run.Output) {
	o.Seq = b.seq
	b.seq++
	b.sink(o)
}

// take returns a chunk of the waiting output of stream i.
func (b *Bounded) take(i int) run.Output {
	w := b.pending[i]
	b.pending[i] = pending{}
	return run.Output{At: w.since, Stream: nameOf(i), Data: w.data}
}

func (b *Bounded) takeAll() []run.Output {
	order := []int{0, 1}
	if b.pending[1].since.Before(b.pending[0].since) {
		order = []int{1, 0}
	}
	var chunks []run.Output
	for _, i := range order {
		if len(b.pending[i].data) > 0 {
			chunks = append(chunks, b.take(i))
		}
	}
	return chunks
}

func indexOf(stream string) int {
	if stream == Stderr {
		return 1
	}
	return 0
}

func nameOf(i int) string {
	if i == 1 {
		return Stderr
	}
	return Stdout
}

// tailText returns the end of data as valid UTF-8, at most run.TailBytes long. cut says
// that data itself begins in the middle of the output; then a character that was cut in
// two is left out.
func tailText(data []byte, cut bool) string {
	for n := 0; cut && n < utf8.UTFMax-1 && len(data) > 0 && !utf8.RuneStart(data[0]); n++ {
		data = data[1:]
	}
	text := strings.ToValidUTF8(string(data), string(utf8.RuneError))
	if len(text) <= run.TailBytes {
		return text
	}
	from := len(text) - run.TailBytes
	for !utf8.RuneStart(text[from]) {
		from++
	}
	return text[from:]
}

// ring keeps the last limit bytes written to it.
type ring struct {
	limit int
	data  []byte
	// next is the index of the next byte to write once data is full.
	next int
	// lost counts the overwritten bytes.
	lost int64
}

func (r *ring) write(p []byte) {
	if over := len(p) - r.limit; over > 0 {
		r.lost += int64(over)
		p = p[over:]
	}
	n := min(len(p), r.limit-len(r.data))
	r.data = append(r.data, p[:n]...)
	p = p[n:]
	r.lost += int64(len(p))
	for len(p) > 0 {
		n := copy(r.data[r.next:], p)
		p = p[n:]
		r.next = (r.next + n) % r.limit
	}
}

// bytes returns a copy of the kept bytes, in order.
func (r *ring) bytes() []byte {
	return slices.Concat(r.data[r.next:], r.data[:r.next])
}
