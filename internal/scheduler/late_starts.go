package scheduler

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// listLateFor is how long heartbeats list a late start.
	listLateFor = 24 * time.Hour
	// maxLateKnown limits the late starts that a scheduler remembers. It forgets the oldest.
	maxLateKnown = 1000
)

// lateStarts has the late starts that were not given back, for the heartbeats. "belfry status" could
// otherwise only find them by reading all events.
type lateStarts struct {
	mu    sync.Mutex
	known []lateStart // oldest first
}

type lateStart struct {
	member.LateStart
	fence int64
	at    time.Time
}

// note takes a committed event about a late report.
func (l *lateStarts) note(ev *run.Event, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	report, _, _ := strings.Cut(ev.Reason, " ")
	if report == string(run.EventFinished) {
		return
	}
	l.known = slices.DeleteFunc(l.known, func(s lateStart) bool { return s.Run == ev.Run && s.fence == ev.Fence })
	if report == string(run.EventStarting) {
		l.known = append(l.known, lateStart{member.LateStart{Job: ev.Job, Run: ev.Run, Due: ev.Due}, ev.Fence, now})
		l.known = l.known[max(0, len(l.known)-maxLateKnown):]
	}
}

// listed returns the latest ones.
func (l *lateStarts) listed(now time.Time) (latest []member.LateStart) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.known[max(0, len(l.known)-member.MaxLateStarts):] {
		if now.Sub(s.at) < listLateFor {
			latest = append(latest, s.LateStart)
		}
	}
	return latest
}
