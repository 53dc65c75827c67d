package scheduler

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
)

// Heartbeats and reports of free slots are nearly all that an idle `belfry up` writes, and that wears out
// an SD card. Its scheduler sends both less often while nothing depends on how soon a failure is noticed.

// slowedDown reports whether the scheduler is alone, and none of its shards has work.
func (s *scheduler) slowedDown() bool {
	return s.alone.Load() && !s.anyShard(func(l *loop) bool { return !l.idle.Load() })
}

// isOutside reports whether a member may run in another process.
func (s *scheduler) isOutside(id string) bool {
	if s.o.InProcess == nil {
		return true
	}
	return id != s.o.Name && !s.o.InProcess(id)
}

// noteAlone updates alone. A silent member counts as living, because it takes more heartbeats of this scheduler to find it gone.
func (w *watcher) noteAlone(members []member.Member) {
	livesOutside := func(m member.Member) bool {
		lives := m.Status == member.StatusLive || m.Status == member.StatusSilent
		return lives && w.isOutside(m.ID)
	}
	w.alone.Store(w.ready && !slices.ContainsFunc(members, livesOutside))
}

// freeSlotsAreDue reports whether the free slots are published with this snapshot.
func (w *watcher) freeSlotsAreDue() bool {
	return !w.slowedDown() || time.Since(w.freeSlotsAt) > member.IdleEvery-snapshotEvery/2
}
