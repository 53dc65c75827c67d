package query

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// timerPosition is the place of a timer in a list, and that of its latest record.
type timerPosition struct {
	at     int64  // in milliseconds
	hash   uint64 // of its key
	offset int64
}

func (p timerPosition) compare(o timerPosition) int {
	return cmp.Or(cmp.Compare(p.at, o.at), cmp.Compare(p.hash, o.hash))
}

// Timers implements admin.Inspector. A job may have millions, so a first read keeps only their positions,
// and a second one fetches the page.
func (t *Topics) Timers(ctx context.Context, f admin.TimerFilter) (admin.TimerList, error) {
	const cursor = "%d.%x"
	list, after := admin.TimerList{Timers: []admin.Timer{}}, timerPosition{}
	if _, err := fmt.Sscanf(f.After, cursor, &after.at, &after.hash); err != nil && f.After != "" {
		return list, &admin.CursorError{Cursor: f.After}
	}
	if t.TimerCache != nil && f.Key != "" && f.After == "" {
		one, err := t.TimerCache.get(ctx, t, timer.Name{Job: f.Job, Key: f.Key})
		if f.Match(&one) {
			list.Timers, list.Total = append(list.Timers, f.Show(&one)), 1
		}
		if !errors.Is(err, errCacheFull) && kafka.Classify(err) != kafka.ClassTopicGone {
			return list, err
		}
	}
	ctx, release, err := t.Searches.Take(ctx)
	if err != nil {
		return list, err
	}
	defer release()
	page, err := t.timerPositions(ctx, &f)
	list.Total = len(page)
	page = slices.DeleteFunc(page, func(p timerPosition) bool { return f.After != "" && p.compare(after) <= 0 })
	if err != nil || len(page) == 0 {
		return list, err
	}
	if limit := min(max(f.Limit, 1), admin.MaxTimerList); len(page) > limit {
		page, list.Next = page[:limit], fmt.Sprintf(cursor, page[limit-1].at, page[limit-1].hash)
	}
	found, from := map[uint64]*timer.Timer{}, page[0].offset
	for _, p := range page {
		found[p.hash], from = nil, min(from, p.offset)
	}
	err = t.readTimers(ctx, &f, from, func(p timerPosition, one *timer.Timer, _ int64) {
		if _, wanted := found[p.hash]; wanted {
			found[p.hash] = one
		}
	})
	for _, p := range page {
		if found[p.hash] != nil {
			list.Timers = append(list.Timers, f.Show(found[p.hash]))
		}
	}
	return list, err
}

// timerState returns what the state of a job says about its timers, which may be nil, or an *admin.NoJobError.
func (t *Topics) timerState(ctx context.Context, name string) (*jobstate.TimerState, error) {
	_, errJob := t.Job(ctx, name)
	states, err := t.States(ctx, name)
	return states.Jobs[name].Timers, cmp.Or(errJob, err)
}

// timerPositions returns the sorted positions of the timers that f selects.
func (t *Topics) timerPositions(ctx context.Context, f *admin.TimerFilter) ([]timerPosition, error) {
	st, err := t.timerState(ctx, f.Job)
	if err != nil || st == nil {
		return nil, err
	}
	all := map[uint64]timerPosition{}
	err = t.readTimers(ctx, f, fetch.FromStart, func(p timerPosition, one *timer.Timer, epoch int64) {
		if delete(all, p.hash); one != nil && epoch >= st.Epoch {
			all[p.hash] = p
		}
	})
	if kafka.Classify(err) == kafka.ClassTopicGone {
		if st.Count() == 0 {
			return nil, nil
		}
		err = fmt.Errorf(`the timers of %s wait until "belfry topics create --timers" makes their topics: %w`, f.Job, err)
	}
	return slices.SortedFunc(maps.Values(all), timerPosition.compare), err
}

// readTimers calls each for the records whose keys f selects. The timer is nil if the record deletes it, or
// f does not match it.
func (t *Topics) readTimers(ctx context.Context, f *admin.TimerFilter, from int64, each func(p timerPosition, one *timer.Timer, epoch int64)) error {
	name, prefix := t.Names.TimerState(), []byte(timer.Name{Job: f.Job, Key: cmp.Or(f.Key, f.Prefix)}.RecordKey())
	_, err := fetch.ReadFrom(ctx, t.Kafka, name, map[int32]int64{topic.Partition(f.Job, t.Shards): from}, fetch.ReadCommitted, t.counted(name, func(r *kgo.Record) error {
		if !bytes.HasPrefix(r.Key, prefix) || f.Key != "" && len(r.Key) > len(prefix) {
			return nil
		}
		n, _ := timer.NameOf(string(r.Key))
		hash := fnv.New64a()
		_, _ = hash.Write(r.Key) // never fails
		one, epoch, err := timer.Decode(n.Key, string(r.Value))
		if p := (timerPosition{one.Last().At.UnixMilli(), hash.Sum64(), r.Offset}); err == nil && f.Match(&one) {
			each(p, &one, epoch)
		} else {
			each(p, nil, 0)
		}
		return nil
	}))
	return err
}

// CountTimers counts the pending timers of a job by the kind that classify gives each. It leaves out the kind "".
func (t *Topics) CountTimers(ctx context.Context, name string, firstEpoch int64, classify func(*timer.Timer) string) (map[string]int, error) {
	kinds, counts := map[uint64]string{}, map[string]int{}
	err := t.readTimers(ctx, &admin.TimerFilter{Job: name, State: timer.StatePending}, fetch.FromStart, func(p timerPosition, one *timer.Timer, epoch int64) {
		if delete(kinds, p.hash); one == nil || epoch < firstEpoch {
			return
		}
		if kind := classify(one); kind != "" {
			kinds[p.hash] = kind
		}
	})
	for _, kind := range kinds {
		counts[kind]++
	}
	return counts, unlessTopicGone(err)
}

// TimersNamed returns those of the named timers that their shards remember, as they will be after the
// requests that still wait for a scheduler.
func (t *Topics) TimersNamed(ctx context.Context, names map[timer.Name]bool) (map[timer.Name]timer.Timer, error) {
	found, shards := map[timer.Name]timer.Timer{}, map[int32]bool{}
	for n := range names {
		shards[topic.Partition(n.Job, t.Shards)] = true
	}
	if len(names) == 0 {
		return found, nil
	}
	cursors := map[int32]timer.Cursor{}
	err := t.readAll(ctx, t.Names.TimerState(), slices.Collect(maps.Keys(shards)), func(r *kgo.Record) error {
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
		err = t.applyWaiting(ctx, found, cursors)
	}
	return found, unlessTopicGone(err)
}

// applyWaiting applies the requests for some timers that lie behind the cursors of their shards.
func (t *Topics) applyWaiting(ctx context.Context, timers map[timer.Name]timer.Timer, cursors map[int32]timer.Cursor) error {
	since := t.now()
	for _, one := range timers {
		since = slices.MinFunc([]time.Time{since, one.Last().Time}, time.Time.Compare)
	}
	return t.readSince(ctx, t.Names.Timers(), nil, since.Add(-beforeDue), func(r *kgo.Record) error {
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

// SentTimerRequest describes a record in the timers topic.
type SentTimerRequest struct {
	Type run.TimerRequestType
	Time time.Time
	topic.Position
}

// LastTimerRequests returns the last request that Kafka has for each of the named timers, whether it had an effect or not.
func (t *Topics) LastTimerRequests(ctx context.Context, names map[timer.Name]bool) (map[timer.Name]SentTimerRequest, error) {
	last := map[timer.Name]SentTimerRequest{}
	if len(names) == 0 {
		return last, nil
	}
	return last, unlessTopicGone(t.readAll(ctx, t.Names.Timers(), nil, func(r *kgo.Record) error {
		request, _ := topic.DecodeTimerRequest(r.Value) // an unreadable one names no timer
		n := timer.Name{Job: request.Job, Key: request.Key}
		if before := last[n]; names[n] && (before.Partition == r.Partition || r.Timestamp.After(before.Time)) {
			last[n] = SentTimerRequest{request.Type, r.Timestamp, placeOf(r)}
		}
		return nil
	}))
}

// unlessTopicGone ignores that the topics for timers do not exist yet.
func unlessTopicGone(err error) error {
	if kafka.Classify(err) == kafka.ClassTopicGone {
		return nil
	}
	return err
}
