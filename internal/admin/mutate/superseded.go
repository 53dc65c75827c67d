package mutate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// laterRequests has what applications have asked for the keys of some dead letters. The last request
// for a key decides, so a requeue must not undo it.
type laterRequests struct {
	// to is the job that gets the timers, or "".
	to     string
	stored map[timer.Name]timer.Timer
	// sent also knows of keys that the shard has forgotten, and of requests that it has refused.
	sent map[timer.Name]query.SentTimerRequest
}

func (s *Mutator) laterRequests(ctx context.Context, letters []admin.DeadLetter, to string) (later laterRequests, err error) {
	later.to = to
	names, unfired := map[timer.Name]bool{}, map[timer.Name]bool{}
	for i := range letters {
		l := &letters[i]
		for _, n := range later.timersOf(l) {
			names[n], unfired[n] = true, unfired[n] || l.Run == nil
		}
	}
	if later.stored, err = s.topics.TimersNamed(ctx, names); err != nil {
		return later, err
	}
	maps.DeleteFunc(names, func(n timer.Name, _ bool) bool { return !unfired[n] && len(later.stored[n].Story) > 0 })
	later.sent, err = s.topics.LastTimerRequests(ctx, names)
	return later, err
}

func (later *laterRequests) timersOf(l *admin.DeadLetter) []timer.Name {
	if key := l.TimerKey(); key != "" {
		return slices.Compact([]timer.Name{{Job: l.Job, Key: key}, {Job: cmp.Or(later.to, l.Job), Key: key}})
	}
	return nil
}

// whySuperseded says which request has overtaken a letter, or returns "".
func (later *laterRequests) whySuperseded(l *admin.DeadLetter) string {
	since := l.At
	if l.Run != nil {
		since = l.Run.Due
	}
	for _, n := range later.timersOf(l) {
		stored := later.stored[n]
		change := stored.RequestedAfter(since)
		cancelled, at := change.Result == timer.Cancelled, change.Time
		if sent, ok := later.sent[n]; ok && at.IsZero() && overtakes(sent, l) {
			cancelled, at = sent.Type == run.TimerCancel, sent.Time
		}
		switch when := at.UTC().Format(time.RFC3339); {
		case cancelled:
			return fmt.Sprintf("its timer %q was cancelled at %s", n.Key, when)
		case !at.IsZero():
			return fmt.Sprintf("its timer %q was set again at %s", n.Key, when)
		}
	}
	return ""
}

// overtakes reports whether the last request for the key of a letter is a later one than its own.
func overtakes(last query.SentTimerRequest, l *admin.DeadLetter) bool {
	switch {
	case l.Run != nil: // a set may only repeat the one that has fired
		return last.Type == run.TimerCancel && last.Time.After(l.Run.Due)
	case last.Topic == l.Topic && last.Partition == l.Partition:
		return last.Offset > l.Offset
	}
	return last.Type == run.TimerCancel || last.Time.After(l.At)
}

// warnOfSuperseded warns if r repeats the run of a timer against a later request. It has been sent, so
// an error only costs the warning.
func (s *Mutator) warnOfSuperseded(ctx context.Context, r *run.Request) []string {
	ctx, cancel := context.WithTimeout(ctx, strandedWait)
	defer cancel()
	l := admin.DeadLetter{Job: r.Job, DeadLetter: run.DeadLetter{Run: &run.Run{Due: r.Due, Values: run.Values{TimerKey: r.TimerKey}}}}
	later, err := s.laterRequests(ctx, []admin.DeadLetter{l}, "")
	if why := later.whySuperseded(&l); err == nil && why != "" {
		return []string{"the run is requeued, although " + why}
	}
	return nil
}
