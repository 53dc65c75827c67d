package outputlog

import (
	"bytes"
	"log/slog"
	"sync"
	"time"
	"unicode/utf8"
)

// maxLine is how many bytes of a line are gathered before it goes on in the next. Log cuts it further to fit maxRecord.
const maxLine = 16 << 10

// Attempt cuts the output of one attempt into lines. A nil one discards it.
type Attempt struct {
	log    *Log
	attrs  []slog.Attr
	onDrop func(lines int)

	mu         sync.Mutex
	unfinished map[string][]byte // the last line of each stream, while it has no end
}

// Attempt returns the writer for an attempt that attrs describe.
func (l *Log) Attempt(attrs []slog.Attr, onDrop func(lines int)) *Attempt {
	return &Attempt{log: l, attrs: attrs, onDrop: onDrop, unfinished: map[string][]byte{}}
}

// Output takes the next part of a stream, whose secrets are masked.
func (a *Attempt) Output(stream string, p []byte) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	lines, rest := wholeLines(append(a.unfinished[stream], p...))
	a.unfinished[stream] = bytes.Clone(rest)
	a.queue(stream, lines)
}

// Flush writes the lines that have no end.
func (a *Attempt) Flush() {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for stream, line := range a.unfinished {
		a.queue(stream, line)
	}
	clear(a.unfinished)
}

func (a *Attempt) queue(stream string, lines []byte) {
	if len(lines) == 0 {
		return
	}
	dropped := a.log.add(entry{text: lines, at: time.Now(), attrs: a.attrs, stream: stream}, maxQueued)
	if dropped > 0 {
		a.onDrop(dropped)
	}
}

// wholeLines returns a copy of the lines that have an end, and gives one to those beyond maxLine.
func wholeLines(text []byte) (lines, rest []byte) {
	for {
		end := bytes.LastIndexByte(text[:min(len(text), maxLine+1)], '\n') + 1
		switch {
		case end > 0:
			lines = append(lines, text[:end]...)
		case len(text) <= maxLine:
			return lines, text
		default:
			end = maxLine
			for end > maxLine-utf8.UTFMax && !utf8.RuneStart(text[end]) {
				end--
			}
			lines = append(lines, text[:end]...)
			lines = append(lines, '\n')
		}
		text = text[end:]
	}
}
