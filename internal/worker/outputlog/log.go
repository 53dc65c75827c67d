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
	// linger is how long lines gather, so that a burst of runs costs few writes.
	linger = 20 * time.Millisecond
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
	out    *bufio.Writer
	format slog.Handler // writes to record
	record bytes.Buffer
	wake   chan struct{}
	done   chan struct{}

	mu      sync.Mutex
	entries []entry
	queued  int // includes the entries that are being written
	dropped int // lines since the last warning
	closed  bool
}

// New returns a log that writes to out, in the format of the handler that newFormat returns. The caller must close it.
func New(out io.Writer, newFormat func(io.Writer) slog.Handler) *Log {
	l := &Log{out: bufio.NewWriterSize(out, 64<<10), wake: make(chan struct{}, 1), done: make(chan struct{})}
	l.format = newFormat(&l.record)
	go l.drain(out)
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
	if l.closed || l.queued+size > limit {
		dropped = max(1, bytes.Count(e.text, []byte("\n")))
		l.dropped += dropped
		return dropped
	}
	l.queued += size
	l.entries = append(l.entries, e)
	select {
	case l.wake <- struct{}{}:
	default:
	}
	return 0
}

// Close writes what is queued, unless ctx ends first.
func (l *Log) Close(ctx context.Context) {
	l.mu.Lock()
	l.closed = true
	close(l.wake)
	l.mu.Unlock()
	select {
	case <-l.done:
	case <-ctx.Done():
	}
}

func (l *Log) drain(out io.Writer) {
	defer close(l.done)
	for range l.wake {
		<-time.After(linger)
		for _, e := range l.takeEntries() {
			l.write(e)
			l.release(e)
		}
		if dropped := l.takeDropped(); dropped > 0 {
			slog.New(l.format).Warn("lines were dropped, because this log was read too slowly", "lines", dropped)
			_, _ = l.record.WriteTo(l.out) // Flush reports the error
		}
		if err := l.out.Flush(); err != nil {
			l.out.Reset(out) // a full disk may have room again
		}
	}
}

func (l *Log) takeEntries() (entries []entry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entries, l.entries = l.entries, nil
	return entries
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

// write formats e. Flush reports the errors.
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
