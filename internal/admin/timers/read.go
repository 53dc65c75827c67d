package timers

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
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

// compare orders timers by the time for which they are set, and then by the hashes of
// their keys. That is the order of a list and of its pages.
func (p timerPosition) compare(o timerPosition) int {
	return cmp.Or(cmp.Compare(p.at, o.at), cmp.Compare(p.hash, o.hash))
}

// Read returns a page of a job's timers from Kafka, the earliest first, or a *jobs.NotFoundError. A
// job may have millions, so a first read keeps only their positions, and a second one fetches the
// page. A single key comes from the cache, unless that is nil.
func Read(ctx context.Context, t *scan.Topics, cache *Cache, f Filter) (List, error) {
	const cursor = "%d.%x"
	list, after := List{Timers: []Timer{}}, timerPosition{}
	if _, err := fmt.Sscanf(f.After, cursor, &after.at, &after.hash); err != nil && f.After != "" {
		return list, &paging.CursorError{Cursor: f.After}
	}
	if cache != nil && f.Key != "" && f.After == "" {
		one, err := cache.get(ctx, t, timer.Name{Job: f.Job, Key: f.Key})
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
	page, err := timerPositions(ctx, t, &f)
	list.Total = len(page)
	page = slices.DeleteFunc(page, func(p timerPosition) bool { return f.After != "" && p.compare(after) <= 0 })
	if err != nil || len(page) == 0 {
		return list, err
	}
	if limit := min(max(f.Limit, 1), MaxList); len(page) > limit {
		page, list.Next = page[:limit], fmt.Sprintf(cursor, page[limit-1].at, page[limit-1].hash)
	}
	found, from := map[uint64]*timer.Timer{}, page[0].offset
	for _, p := range page {
		found[p.hash], from = nil, min(from, p.offset)
	}
	err = readTimers(ctx, t, &f, from, func(p timerPosition, one *timer.Timer, _ int64) {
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

// timerState returns what the state of a job says about its timers, such as their number and epoch, or
// nil if it never had any. It returns a *jobs.NotFoundError for a missing job.
func timerState(ctx context.Context, t *scan.Topics, name string) (*jobstate.TimerState, error) {
	_, errJob := jobs.Definition(ctx, t, name)
	stored, err := states.Read(ctx, t, name)
	return stored.Jobs[name].Timers, cmp.Or(errJob, err)
}

// timerPositions reads all timers of a job, and returns only the sorted positions of
// those that the filter selects, which take little memory.
func timerPositions(ctx context.Context, t *scan.Topics, f *Filter) ([]timerPosition, error) {
	st, err := timerState(ctx, t, f.Job)
	if err != nil || st == nil {
		return nil, err
	}
	all := map[uint64]timerPosition{}
	err = readTimers(ctx, t, f, fetch.FromStart, func(p timerPosition, one *timer.Timer, epoch int64) {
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

// readTimers reads the topic timer-state from an offset on, and calls each for the records with the job
// and the key or prefix of the filter. The timer is nil if the record deletes it or the filter does not
// match it, so that the caller can drop an earlier version.
func readTimers(ctx context.Context, t *scan.Topics, f *Filter, from int64, each func(p timerPosition, one *timer.Timer, epoch int64)) error {
	name, prefix := t.Names.TimerState(), []byte(timer.Name{Job: f.Job, Key: cmp.Or(f.Key, f.Prefix)}.RecordKey())
	_, err := fetch.ReadFrom(ctx, t.Kafka, name, map[int32]int64{topic.Partition(f.Job, t.Shards): from}, fetch.ReadCommitted, t.Counted(name, func(r *kgo.Record) error {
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

// Count reads all pending timers of a job, and counts them by the kind that classify gives each, as for what an edit would
// do to them. It leaves out the kind "", and the timers of a deleted namesake, which are from before firstEpoch.
func Count(ctx context.Context, t *scan.Topics, name string, firstEpoch int64, classify func(*timer.Timer) string) (map[string]int, error) {
	kinds, counts := map[uint64]string{}, map[string]int{}
	err := readTimers(ctx, t, &Filter{Job: name, State: timer.StatePending}, fetch.FromStart, func(p timerPosition, one *timer.Timer, epoch int64) {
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
	return counts, scan.UnlessTopicGone(err)
}
