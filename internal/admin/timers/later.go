package timers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Failure is a dead letter with the job and the key of its timer. The key is empty if it is about no timer.
type Failure struct {
	Job, Key string
	Letter   *run.DeadLetter
}

// LaterRequests has what applications have asked for the keys of some dead letters. The last request
// for a key decides, so a requeue must not undo it.
type LaterRequests struct {
	// to is the job that gets the timers, or "".
	to     string
	stored map[timer.Name]timer.Timer
	// sent also knows of keys that the shard has forgotten, and of requests that it has refused.
	sent map[timer.Name]sentRequest
}

// ReadLaterRequests reads what applications have last asked for the timers of some dead letters, so that a requeue does not
// undo a later set or cancel. to is the job that gets the timers in place of their own, or "".
func ReadLaterRequests(ctx context.Context, t *scan.Topics, letters []Failure, to string) (later LaterRequests, err error) {
	later.to = to
	names, unfired := map[timer.Name]bool{}, map[timer.Name]bool{}
	for i := range letters {
		l := &letters[i]
		for _, n := range later.timersOf(l) {
			names[n], unfired[n] = true, unfired[n] || l.Letter.Run == nil
		}
	}
	if later.stored, err = readNamed(ctx, t, names); err != nil {
		return later, err
	}
	maps.DeleteFunc(names, func(n timer.Name, _ bool) bool { return !unfired[n] && len(later.stored[n].Story) > 0 })
	later.sent, err = readLastRequests(ctx, t, names)
	return later, err
}

// timersOf returns the timers that a requeue of a letter would affect: its key in its own job, and
// in the job to which it goes. It returns nil for a letter about no timer.
func (later *LaterRequests) timersOf(l *Failure) []timer.Name {
	if l.Key != "" {
		return slices.Compact([]timer.Name{{Job: l.Job, Key: l.Key}, {Job: cmp.Or(later.to, l.Job), Key: l.Key}})
	}
	return nil
}

// WhySuperseded says that the timer of a dead letter was cancelled or set again after it failed,
// and when. It returns "" if not, so that the letter can be requeued.
func (later *LaterRequests) WhySuperseded(l *Failure) string {
	since := l.Letter.At
	if l.Letter.Run != nil {
		since = l.Letter.Run.Due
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

// overtakes reports whether the last request in Kafka for a timer's key came after the request that the dead letter is
// about. For a timer that has fired, only a cancel counts, because a set may merely repeat the original one.
func overtakes(last sentRequest, l *Failure) bool {
	switch {
	case l.Letter.Run != nil: // a set may only repeat the one that has fired
		return last.Type == run.TimerCancel && last.Time.After(l.Letter.Run.Due)
	case last.position.Topic == l.Letter.Topic && last.position.Partition == l.Letter.Partition:
		return last.position.Offset > l.Letter.Offset
	}
	return last.Type == run.TimerCancel || last.Time.After(l.Letter.At)
}

// readNamed returns those of the named timers that their shards remember, as they will
// be once a scheduler has read the requests that still wait.
func readNamed(ctx context.Context, t *scan.Topics, names map[timer.Name]bool) (map[timer.Name]timer.Timer, error) {
	found, shards := map[timer.Name]timer.Timer{}, map[int32]bool{}
	for n := range names {
		shards[topic.Partition(n.Job, t.Shards)] = true
	}
	if len(names) == 0 {
		return found, nil
	}
	cursors := map[int32]timer.Cursor{}
	err := t.ReadAll(ctx, t.Names.TimerState(), slices.Collect(maps.Keys(shards)), func(r *kgo.Record) error {
		if n, _ := timer.NameOf(string(r.Key)); names[n] {
			found[n], _, _ = timer.Decode(n.Key, string(r.Value)) // a tombstone has no story
		} else if string(r.Key) == timer.CursorKey {
			progress, _ := topic.DecodeTimerProgress(r.Value) // without it, all requests count as waiting
			cursors[r.Partition] = progress.Cursor
		}
		return nil
	})
	maps.DeleteFunc(found, func(_ timer.Name, one timer.Timer) bool { return one.State() == "" })
	if err == nil && len(found) > 0 {
		err = applyWaiting(ctx, t, found, cursors)
	}
	return found, scan.UnlessTopicGone(err)
}

// applyWaiting changes the timers in the map by the requests that no scheduler has read yet.
// cursors says how far each shard has read the topic of requests.
func applyWaiting(ctx context.Context, t *scan.Topics, timers map[timer.Name]timer.Timer, cursors map[int32]timer.Cursor) error {
	since := t.CurrentTime()
	for _, one := range timers {
		since = slices.MinFunc([]time.Time{since, one.Last().Time}, time.Time.Compare)
	}
	return t.ReadSince(ctx, t.Names.Timers(), nil, since.Add(-scan.BeforeDue), func(r *kgo.Record) error {
		request, _ := topic.DecodeTimerRequest(r.Value) // an unreadable one names no timer
		n := timer.Name{Job: request.Job, Key: request.Key}
		next := cursors[topic.Partition(n.Job, t.Shards)][r.Partition]
		if one, ok := timers[n]; ok && r.Offset >= max(next.From, next.Offset) {
			one.Apply(&request, slices.MaxFunc([]time.Time{r.Timestamp, one.Last().Time.Add(time.Millisecond)}, time.Time.Compare))
			timers[n] = one
		}
		return nil
	})
}

// sentRequest describes a record in the timers topic.
type sentRequest struct {
	Type     run.TimerRequestType
	Time     time.Time
	position topic.Position
}

// readLastRequests returns the type, time and position of the last request that Kafka has for each of the named
// timers, whether it had an effect or not. That also covers keys which the shard has forgotten.
func readLastRequests(ctx context.Context, t *scan.Topics, names map[timer.Name]bool) (map[timer.Name]sentRequest, error) {
	last := map[timer.Name]sentRequest{}
	if len(names) == 0 {
		return last, nil
	}
	return last, scan.UnlessTopicGone(t.ReadAll(ctx, t.Names.Timers(), nil, func(r *kgo.Record) error {
		request, _ := topic.DecodeTimerRequest(r.Value) // an unreadable one names no timer
		n := timer.Name{Job: request.Job, Key: request.Key}
		if before := last[n]; names[n] && (before.position.Partition == r.Partition || r.Timestamp.After(before.Time)) {
			last[n] = sentRequest{request.Type, r.Timestamp, scan.PlaceOf(r)}
		}
		return nil
	}))
}
