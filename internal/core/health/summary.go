package health

import (
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Summary says which conditions of a job are shown.
type Summary struct{ Suspended, Failing, Blocked, Late, NotInTime, Stalled, Paused, Held, Running bool }

// Unstarted says when the first work of each kind should start. A time is zero if the job has no such work.
type Unstarted struct {
	Run     time.Time // see StartBy
	DueTime time.Time // see Plan.DecideBy
	Timer   time.Time
	// Held says that the job has a hold, so that its due times and timers are meant to wait.
	Held bool
}

// LateBefore returns the time before which unstarted work is late.
func LateBefore(now time.Time) time.Time { return now.Add(-LateAfter) }

// WithUnstarted sets Late. The due times and timers of a paused or suspended job are not meant to start.
func (h Summary) WithUnstarted(u Unstarted, now time.Time) Summary {
	first := u.Run
	if !h.Paused && !h.Suspended && !u.Held {
		first = instant.Sooner(first, instant.Sooner(u.DueTime, u.Timer))
	}
	h.Late = !first.IsZero() && first.Before(LateBefore(now))
	return h
}

// WithStall adds the stall that the job's state records, which may be nil. Another condition hides it, unless a
// command is in the way. That command is the cause of what follows from it, such as late runs.
func (h Summary) WithStall(stall *jobstate.Stall) Summary {
	if stall == nil {
		h.Stalled = false
		return h
	}
	others := h
	others.Held = false // a hold does not explain a stall, whose due times were owed before it
	hidden := !stall.Running && !others.Is("ok")
	h.Stalled = !hidden
	return h
}

// Words returns the conditions, the most urgent first. The last is "ok" if there is none but "running".
func (h Summary) Words() (words []string) {
	for _, c := range []struct {
		word string
		is   bool
	}{
		{"suspended", h.Suspended},
		{"failing", h.Failing},
		{"blocked", h.Blocked},
		{"late", h.Late},
		{"not in time", h.NotInTime},
		{"stalled", h.Stalled},
		{"paused", h.Paused},
		{"held", h.Held},
		{"running", h.Running},
		{"ok", h == Summary{Running: h.Running}},
	} {
		if c.is {
			words = append(words, c.word)
		}
	}
	return words
}

// Label returns what pages and terminals show for one of the Words. JSON, pipes and filters have the word.
func Label(word string) string {
	switch word {
	case "suspended":
		return "stopped by an error"
	case "late":
		return "late to start"
	case "not in time":
		return "success overdue"
	}
	return word
}

// Is reports whether a word of a filter applies. "aside" is the same as "suspended".
func (h Summary) Is(word string) bool {
	meansSuspended := word == "aside" && h.Suspended
	return meansSuspended || slices.Contains(h.Words(), strings.ReplaceAll(word, "_", " "))
}

// Overdue reports whether a job has missed expect_success_within or done_by, and not succeeded since.
// A requested pause hides that. The deadline is nil if an earlier release has not recorded it.
func Overdue(st *jobstate.JobState) (latest *jobstate.Deadline, overdue bool) {
	w := st.Watch
	switch {
	case w == nil:
		return nil, false
	case len(w.Overdue) > 0:
		return &w.Overdue[len(w.Overdue)-1], true
	}
	hasIncident := w.FindIncident(job.WhenNoSuccess) != nil || w.FindIncident(job.WhenNotDone) != nil
	return nil, hasIncident || w.NoSuccess.After(w.Success)
}
