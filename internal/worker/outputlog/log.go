package outputlog

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"log/slog"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

const (
	// maxQueued bounds the bytes of output that wait for the reader. The process's own lines have
	// ownReserve more, so that a flood does not push them out.
	maxQueued  = 8 << 20
	ownReserve = 1 << 20
	// entryCost is what an entry counts for besides its text.
	entryCost = 256
	// linger is how long lines of output gather, so that a burst of runs costs few writes. The process's
	// own lines are written at once, because they may be its last before a crash.
	linger = 20 * time.Millisecond
	// stalledAfter is how long one write may take before Problem reports it.
	stalledAfter = 5 * time.Second
	// maxRecord bounds a formatted line of output, with its newline. Docker splits longer ones,
	// and a collector that does not join them again gets broken JSON.
	maxRecord = 16 << 10
)

// entry holds lines of an attempt's output or, without attrs, a formatted line of the process.
type entry struct {
	text   []byte
	at     time.Time
	attrs  []slog.Attr
	stream string
}

// Log is a queue in front of a writer. It is safe for concurrent use.
type Log struct {
	reader *watchedWriter
	out    *bufio.Writer // writes to reader
	format slog.Handler  // writes to record
	record bytes.Buffer
	wake   chan struct{}

	mu      sync.Mutex
	entries []entry
	queued  int // includes the entries that are being written
	dropped int // lines since the last warning
	// urgent says that entries has a line of the process, and flushes has the callers of Flush.
	urgent  bool
	flushes []chan struct{}
}

// New returns a log that writes to out, in the format of the handler that newFormat returns. It lasts as long as the process.
func New(out io.Writer, newFormat func(io.Writer) slog.Handler) *Log {
	l := &Log{reader: &watchedWriter{w: out}, wake: make(chan struct{}, 1)}
	l.out = bufio.NewWriterSize(l.reader, 64<<10)
	l.format = newFormat(&l.record)
	go l.drain()
	return l
}

// Write queues whole lines of the process itself. It never waits or fails.
func (l *Log) Write(p []byte) (int, error) {
	l.add(entry{text: bytes.Clone(p)}, maxQueued+ownReserve)
	return len(p), nil
}

// add queues e, or returns the number of its lines if there is no room.
func (l *Log) add(e entry, limit int) (dropped int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	size := len(e.text) + entryCost
	if l.queued+size > limit {
		dropped = max(1, bytes.Count(e.text, []byte("\n")))
		l.dropped += dropped
		return dropped
	}
	l.queued += size
	l.entries = append(l.entries, e)
	l.urgent = l.urgent || e.attrs == nil
	l.wakeUp()
	return 0
}

func (l *Log) wakeUp() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Flush waits until what is queued has been written, unless ctx ends first.
func (l *Log) Flush(ctx context.Context) {
	written := make(chan struct{})
	l.mu.Lock()
	l.flushes, l.urgent = append(l.flushes, written), true
	l.mu.Unlock()
	l.wakeUp()
	select {
	case <-written:
	case <-ctx.Done():
	}
}

// Problem returns why lines do not reach the reader at present, or nil.
func (l *Log) Problem() error { return l.reader.problem() }

// drain writes the entries as they arrive. It is the only goroutine that waits for the reader.
func (l *Log) drain() {
	for range l.wake {
		if !l.isUrgent() {
			<-time.After(linger)
		}
		entries, flushes := l.takeEntries()
		for _, e := range entries {
			l.write(e)
			l.release(e)
		}
		_ = l.out.Flush() // reader takes all errors
		l.warnOfDropped()
		for _, written := range flushes {
			close(written)
		}
	}
}

// warnOfDropped says how many lines are missing, once the reader takes lines again.
func (l *Log) warnOfDropped() {
	if l.reader.problem() != nil {
		return
	}
	if dropped := l.takeDropped() + l.reader.takeLost(); dropped > 0 {
		slog.New(l.format).Warn("lines were dropped, because this log was read too slowly or not at all", "lines", dropped)
		_, _ = l.record.WriteTo(l.reader)
	}
}

func (l *Log) isUrgent() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.urgent
}

func (l *Log) takeEntries() (entries []entry, flushes []chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entries, flushes = l.entries, l.flushes
	l.entries, l.flushes, l.urgent = nil, nil, false
	return entries, flushes
}

func (l *Log) takeDropped() (dropped int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	dropped, l.dropped = l.dropped, 0
	return dropped
}

func (l *Log) release(e entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queued -= len(e.text) + entryCost
}

// write formats e.
func (l *Log) write(e entry) {
	if e.attrs == nil {
		_, _ = l.out.Write(e.text)
		return
	}
	for line := range bytes.Lines(e.text) {
		text := terminal.Plain(string(bytes.TrimRight(line, "\r\n")))
		for more := true; more; more = text != "" {
			text = text[l.formatStart(e, text):]
			_, _ = l.record.WriteTo(l.out)
		}
	}
}

// formatStart puts as much of text into l.record as fits maxRecord, and returns that length. Only the
// handler knows how long it becomes: in JSON, a line of quotes doubles.
func (l *Log) formatStart(e entry, text string) (length int) {
	length = len(text)
	for {
		record := slog.NewRecord(e.at, slog.LevelInfo, "output", 0)
		record.AddAttrs(e.attrs...)
		record.AddAttrs(slog.String("stream", e.stream), slog.String("line", text[:length]))
		l.record.Reset()
		_ = l.format.Handle(context.Background(), record) // a buffer does not fail
		if l.record.Len() <= maxRecord {
			return length
		}
		shorter := length * maxRecord / l.record.Len()
		for shorter > 0 && !utf8.RuneStart(text[shorter]) {
			shorter--
		}
		if shorter == 0 { // the attributes alone are too long
			return length
		}
		length = shorter
	}
}
