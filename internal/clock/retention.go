package clock

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// distrustFor is for how much running time Retention ignores a jump.
	distrustFor = 24 * time.Hour
	// leastJump is the smallest change of the clock that counts as a jump.
	leastJump = time.Minute
	saveEvery = 10 * time.Minute
	// maxJumps limits the jumps that are remembered. The oldest are merged.
	maxJumps     = 100
	maxFileBytes = 8 << 10
)

// Retention is the clock by which old data is deleted. It follows a jump forward only after a day, so a wrong clock
// that is corrected by then deletes nothing. The time in which the process did not run counts as a jump,
// because a start with a wrong clock looks the same.
type Retention struct {
	path string

	mu    sync.Mutex
	last  time.Time // the latest reading of the host's clock
	saved time.Time // zero until this process has read the clock
	jumps []jump    // oldest first
}

// jump is a move of the clock forward, and the running time until it counts.
type jump struct{ by, left time.Duration }

// OpenRetention returns a clock that keeps its state in a file. lastUse is when the data was last
// written, or zero. It is only needed while there is no such file.
func OpenRetention(path string, lastUse time.Time) *Retention {
	r := &Retention{path: path, last: lastUse}
	f, err := os.Open(path)
	if err != nil {
		return r
	}
	defer func() { _ = f.Close() }()
	text := io.LimitReader(f, maxFileBytes)
	var seconds int64
	if _, err := fmt.Fscanln(text, &seconds); err != nil {
		return r
	}
	r.last = time.Unix(seconds, 0)
	for {
		var j jump
		if _, err := fmt.Fscanln(text, &j.by, &j.left); err != nil {
			return r
		}
		r.jumps = append(r.jumps, jump{max(j.by, 0), min(j.left, distrustFor)})
	}
}

// Adjust returns now, which must come from time.Now, without the jumps of the last day.
func (r *Retention) Adjust(now time.Time) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	var ran time.Duration
	if !r.saved.IsZero() {
		ran = now.Sub(r.last)
	}
	return r.advance(now, ran)
}

// advance takes a reading of the clock. ran is the time since the last one by the monotonic clock.
func (r *Retention) advance(now time.Time, ran time.Duration) time.Time {
	for i := range r.jumps {
		r.jumps[i].left -= ran
	}
	r.jumps = slices.DeleteFunc(r.jumps, func(j jump) bool { return j.left <= 0 })
	moved := now.Round(0).Sub(r.last.Add(ran))
	jumped := !r.last.IsZero() && moved.Abs() >= leastJump
	if jumped {
		r.noteJump(moved)
	}
	r.last = now
	if jumped || now.Sub(r.saved) >= saveEvery {
		r.saved = now
		_ = r.save() // with an older file, the next start only keeps data for longer
	}

	adjusted := now.Round(0)
	for _, j := range r.jumps {
		adjusted = adjusted.Add(-j.by)
	}
	return adjusted
}

// noteJump adds a jump forward. A jump back undoes the latest ones.
func (r *Retention) noteJump(by time.Duration) {
	for by < 0 && len(r.jumps) > 0 {
		newest := len(r.jumps) - 1
		by, r.jumps = by+r.jumps[newest].by, r.jumps[:newest]
	}
	if by > 0 {
		r.jumps = append(r.jumps, jump{by, distrustFor})
	}
	if len(r.jumps) > maxJumps {
		r.jumps[1].by += r.jumps[0].by
		r.jumps = r.jumps[1:]
	}
}

func (r *Retention) save() error {
	var text strings.Builder
	fmt.Fprintln(&text, r.last.Unix())
	for _, j := range r.jumps {
		fmt.Fprintln(&text, int64(j.by), int64(j.left))
	}
	f, err := os.OpenFile(r.path+".tmp", os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text.String())
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), r.path)
}
