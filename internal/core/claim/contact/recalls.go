package contact

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// rememberFor is how long a recall or cancel is remembered: longer than the
	// control topic keeps it.
	rememberFor = 25 * time.Hour
	// rememberMost bounds how many are remembered. mayMatter is how long after a
	// recall its run may still be claimed without confirmation.
	rememberMost = 100_000
	mayMatter    = 10 * ConfirmAfter
)

// Recalls remembers the recalls and cancels from the control topic. One can arrive before the worker has
// polled its run, so each claim is looked up here.
type Recalls struct {
	byRun map[run.ID]recall
	// order lists the recalls and cancels by when they arrived.
	order []arrival
	// lost is until when a run may arrive whose recall had to be forgotten.
	lost held.Mark
}

// NewRecalls returns an empty log.
func NewRecalls() *Recalls { return &Recalls{byRun: map[run.ID]recall{}} }

// recall is the latest recall or cancel of a run. It holds for this fence and all
// below.
type recall struct {
	fence  int64
	reason string
	at     time.Duration
}

// arrival says when a recall or cancel arrived, and how long before that it was written.
type arrival struct {
	id      run.ID
	at, ago time.Duration
}

// Add remembers a recall or cancel that was read from the control topic, whether or not the worker holds its
// run. It also forgets the oldest ones beyond rememberMost and rememberFor, and notes for how long their runs
// could still arrive.
func (m *Recalls) Add(c run.Control, reason string, now held.Now) {
	fence := max(c.Fence, m.byRun[c.Run].fence)
	m.byRun[c.Run] = recall{fence: fence, reason: reason, at: now.Mono}
	m.order = append(m.order, arrival{id: c.Run, at: now.Mono, ago: max(0, now.Wall.Sub(c.At))})
	for len(m.order) > rememberMost || now.Mono-m.order[0].at > rememberFor {
		oldest := m.order[0]
		if m.byRun[oldest.id].at == oldest.at {
			delete(m.byRun, oldest.id)
			m.lost.Note(oldest.at - oldest.ago + mayMatter)
		}
		m.order = m.order[1:]
	}
}

// Forgets reports whether the log has had to forget a recall so recent that its run could still be polled now.
// While that is so, Decide has the shards confirm every claim.
func (m *Recalls) Forgets(now held.Now) bool { return m.lost.Set && now.Mono < m.lost.At }

// ReasonFor returns why the dispatch k was recalled or cancelled, or false if it was not. A recall also covers
// the lower fences of its run. It is asked before and after a claim, after a refused start, and before a
// message is committed.
func (m *Recalls) ReasonFor(k run.Key) (string, bool) {
	r, ok := m.byRun[k.ID]
	return r.reason, ok && k.Fence <= r.fence
}
