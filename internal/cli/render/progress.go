package render

import (
	"fmt"
	"io"
	"sync"
	"time"
)

const (
	// progressAfter is how long work must take before it is shown, and progressEvery how often the
	// line is drawn.
	progressAfter = time.Second
	progressEvery = 200 * time.Millisecond
)

// Progress shows on a terminal what a command is doing if it takes longer than
// a second.
type Progress struct {
	w     io.Writer
	tty   bool
	width int

	mu          sync.Mutex
	doing       string
	records     int
	done, total int // total is 0 unless the work has a known number of steps
	since       time.Time
	timer       *time.Timer // nil while the display is stopped
	shown       bool
}

// NewProgress returns a display that draws on w if that is a terminal.
func NewProgress(w io.Writer, tty bool) *Progress {
	p := &Progress{w: w, tty: tty, since: time.Now()}
	_, p.width = Terminal(w)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.start()
	return p
}

// start needs the lock.
func (p *Progress) start() {
	if p.tty && p.timer == nil {
		p.timer = time.AfterFunc(progressEvery, p.draw)
	}
}

// Say sets what the command is doing, unless it is in the middle of counted steps.
func (p *Progress) Say(doing string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.total == 0 {
		p.doing, p.records = OneLine(doing), 0
	}
}

// Step says how far the command is. Unlike Say, it starts the display again after Stop.
func (p *Progress) Step(doing string, done, total int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if done == 0 && p.timer == nil {
		p.since = time.Now()
	}
	p.doing, p.done, p.total = doing, done, total
	p.start()
}

// Count counts a record that was read.
func (p *Progress) Count() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records++
}

func (p *Progress) draw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer == nil {
		return
	}
	p.timer.Reset(progressEvery)
	if waited := time.Since(p.since); p.doing != "" && waited > progressAfter {
		p.shown = true
		_, _ = fmt.Fprint(p.w, "\r\x1b[K", p.text(waited))
	}
}

// text returns the line. It fits the terminal, because a wrapped line could not be erased.
func (p *Progress) text(waited time.Duration) string {
	amount := ""
	if p.total > 0 {
		amount = fmt.Sprintf("%d of %d, ", p.done, p.total)
	} else if p.records > 0 {
		amount = fmt.Sprintf("%d records, ", p.records)
	}
	tail := fmt.Sprintf(" … %s%.0f s", amount, waited.Seconds())
	return fmt.Sprintf("%.*s%s", max(p.width-len(tail), 10), p.doing, tail)
}

// Stop erases the line and stops the display. It may be called several times.
func (p *Progress) Stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer != nil {
		p.timer.Stop()
	}
	if p.shown {
		_, _ = fmt.Fprint(p.w, "\r\x1b[K")
	}
	p.timer, p.shown = nil, false
}
