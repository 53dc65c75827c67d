package member

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// MaxPrevious bounds the earlier incarnations of a name that have an Announcement of their own.
	MaxPrevious = 8
	// maxSearched does so for a Finder.
	maxSearched = 1000
	// maxPreviousRows bounds the rows of all announcements that a heartbeat repeats.
	maxPreviousRows = 10_000
	// RepeatPreviousFor is how long a worker repeats them. Kafka keeps heartbeats as long.
	RepeatPreviousFor = 24 * time.Hour
)

// Announcement holds the starts that an earlier incarnation of a worker announced in its latest
// heartbeat. Their shards may ask for them after the next incarnation has begun. One without starts
// matters too: a shard that knows nothing of an incarnation must assume that it has started its runs.
type Announcement struct {
	Incarnation int64     `json:"incarnation" bound:"count"`
	Seq         int64     `json:"seq" bound:"count"`
	Starts      []run.Row `json:"announced" bound:"rows"`

	// After is the latest earlier incarnation of which this entry says nothing, or 0 if that is not known. Those after
	// it, up to QuietThrough, have announced nothing. That way a crash loop of any length fits into one entry.
	// They are strings because releases up to 0.7 round numbers when they repeat a heartbeat.
	After        int64 `json:"after,omitzero,string" required:"false" bound:"count"`
	QuietThrough int64 `json:"quiet_through,omitzero,string" required:"false" bound:"count"`
}

// covers reports whether a says that an earlier incarnation has announced nothing.
func (a *Announcement) covers(incarnation int64) bool {
	return a.After > 0 && a.After < incarnation && incarnation <= a.QuietThrough
}

// reachesBefore reports whether a tells of more predecessors than another entry of its incarnation.
func (a *Announcement) reachesBefore(other *Announcement) bool {
	return a.After > 0 && a.After < cmp.Or(other.After, other.Incarnation)
}

// announcement returns the starts that b itself announces.
func (b *Heartbeat) announcement() Announcement {
	// A last heartbeat has a higher number than this field may have. The limit is exact as a float, because
	// old releases round the numbers of unknown fields when they repeat a heartbeat.
	const maxCount = 1 << 53
	a := Announcement{Incarnation: b.Incarnation, Seq: min(b.Seq, maxCount), Starts: b.Claims.Announced}
	for _, earlier := range b.Previous {
		a.After = max(a.After, earlier.Incarnation)
	}
	return a
}

// beginNext puts a new incarnation in the place of the one before.
func (v *View) beginNext(k *known, b *Heartbeat, now time.Duration) {
	k.supersededIn, k.previous = "", nil
	if status := v.status(k); status == StatusLive || status == StatusSilent {
		k.supersededIn = k.heartbeat.Cluster
	}
	if k.heartbeat.Leaving {
		k.departed = k.heartbeat.Incarnation
	} else {
		k.previous = k.positions
	}
	v.remember(k, k.heartbeat.announcement())
	v.begin(k, b, now)
}

// observePrevious takes note of a heartbeat of an earlier incarnation.
func (v *View) observePrevious(k *known, number int, b *Heartbeat, now time.Duration) {
	v.remember(k, b.Previous...)
	v.remember(k, b.announcement())
	if b.Incarnation == k.departed {
		return // another lane has brought the last heartbeat already
	}
	if b.Leaving {
		k.departed, k.previous = max(k.departed, b.Incarnation), nil
		return
	}
	for len(k.previous) <= number {
		k.previous = append(k.previous, position{})
	}
	k.previous[number] = position{at: v.lane(number).at, heard: max(k.previous[number].heard, now)}
}

// remember notes what earlier incarnations have announced.
func (v *View) remember(k *known, all ...Announcement) {
	most := MaxPrevious
	if v.searches {
		most = maxSearched
	}
	for _, a := range all {
		k.announced = withAnnouncement(k.announced, a, most)
	}
}

// withAnnouncement adds what a says beyond all, and returns up to most entries. It does not change
// the elements of all, which a Member shares with its View.
func withAnnouncement(all []Announcement, a Announcement, most int) []Announcement {
	i, known := slices.BinarySearchFunc(all, a, func(x, y Announcement) int { return cmp.Compare(x.Incarnation, y.Incarnation) })
	if known && a.Seq > all[i].Seq {
		all = slices.Clone(all)
		all[i].Seq, all[i].Starts = a.Seq, a.Starts
	}
	if known && a.reachesBefore(&all[i]) {
		all = slices.Clone(all)
		all[i].After, all[i].QuietThrough = a.After, a.QuietThrough
	}
	merged := len(a.Starts) == 0 && i < len(all) && all[i].covers(a.Incarnation)
	if !known && !merged {
		all = slices.Insert(slices.Clone(all), i, a)
	}
	for len(all) > most {
		all = withOneLess(slices.Clone(all))
	}
	return all
}

// withOneLess merges the oldest entry without starts into that of its successor. If there is none, it forgets the oldest entry.
func withOneLess(all []Announcement) []Announcement {
	for i, a := range all[:len(all)-1] {
		next := &all[i+1]
		redundant := slices.ContainsFunc(all[i+1:], func(later Announcement) bool { return later.covers(a.Incarnation) && !a.reachesBefore(&later) })
		if len(a.Starts) == 0 && redundant {
			return slices.Delete(all, i, i+1)
		}
		if len(a.Starts) == 0 && next.After == a.Incarnation {
			next.After, next.QuietThrough = cmp.Or(a.After, a.Incarnation-1), max(next.QuietThrough, a.Incarnation)
			return slices.Delete(all, i, i+1)
		}
	}
	// A lane that was behind may have brought the starts of an incarnation that had been merged.
	forgotten := all[0]
	for i := range all {
		if len(forgotten.Starts) > 0 && all[i].covers(forgotten.Incarnation) {
			all[i].After = forgotten.Incarnation
		}
	}
	return all[1:]
}

// Announcements returns what the next incarnation of m must repeat in Heartbeat.Previous, newest first.
func (m *Member) Announcements() []Announcement {
	var repeated []Announcement
	rows := 0
	for _, a := range slices.Backward(withAnnouncement(m.announced, m.announcement(), MaxPrevious)) {
		rows += len(a.Starts)
		if rows <= maxPreviousRows {
			repeated = append(repeated, a)
		}
	}
	return repeated
}

// Announces reports whether the latest heartbeat of that incarnation announces the start of the run
// that was claimed under that number.
func (m *Member) Announces(incarnation, number int64) bool {
	if incarnation == m.Incarnation {
		return m.Claims.Announces(number)
	}
	for _, a := range slices.Concat(m.announced, m.Previous) {
		if a.Incarnation == incarnation {
			c := run.Claims{Announced: a.Starts}
			return c.Announces(number)
		}
	}
	return false
}

// Heard reports whether the reader knows the last word of that incarnation, so that a start which m does
// not announce was not announced. A start may have been announced in only one lane.
func (m *Member) Heard(incarnation int64) bool {
	if incarnation == m.Incarnation {
		return m.Leaving || !slices.ContainsFunc(m.lanes, func(l seen) bool { return l.seq == 0 })
	}
	is := func(a Announcement) bool { return a.Incarnation == incarnation || a.covers(incarnation) }
	return incarnation == m.Departed || slices.ContainsFunc(m.announced, is) || slices.ContainsFunc(m.Previous, is)
}
