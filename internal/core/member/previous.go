package member

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// MaxPrevious bounds the earlier incarnations of a name whose announcements are known. The oldest
	// are forgotten first.
	MaxPrevious = 8
	// maxPreviousRows bounds the rows of all announcements that a heartbeat repeats.
	maxPreviousRows = 10_000
	// RepeatPreviousFor is how long a worker repeats them. Kafka keeps heartbeats as long.
	RepeatPreviousFor = 24 * time.Hour
)

// Announcement holds the starts that an earlier incarnation of a worker announced in its latest
// heartbeat. Their shards may ask for them after the next incarnation has begun. One without starts
// matters too: a shard that knows nothing of an incarnation must assume that it has started its runs.
type Announcement struct {
	Incarnation int64     `json:"incarnation"`
	Seq         int64     `json:"seq"`
	Starts      []run.Row `json:"announced"`
}

// announcement returns the starts that b itself announces.
func (b *Heartbeat) announcement() Announcement {
	// A last heartbeat has a higher number than this field may have. The limit is exact as a float, because
	// old releases round the numbers of unknown fields when they repeat a heartbeat.
	const maxCount = 1 << 53
	return Announcement{Incarnation: b.Incarnation, Seq: min(b.Seq, maxCount), Starts: b.Claims.Announced}
}

// beginNext puts a new incarnation in the place of the one before.
func (v *View) beginNext(k *known, b *Heartbeat, now time.Duration) {
	k.supersededIn, k.previousHeard = "", nil
	if status := v.status(k); status == StatusLive || status == StatusSilent {
		k.supersededIn = k.heartbeat.Cluster
	}
	if k.heartbeat.Leaving {
		k.departed = k.heartbeat.Incarnation
	} else {
		for i := range k.positions {
			k.previousHeard = append(k.previousHeard, k.positions[i].heard)
		}
	}
	k.remember(k.heartbeat.announcement())
	v.begin(k, b, now)
}

// observePrevious takes note of a heartbeat of an earlier incarnation.
func (k *known) observePrevious(number int, b *Heartbeat, now time.Duration) {
	k.remember(b.Previous...)
	k.remember(b.announcement())
	if b.Incarnation == k.departed {
		return // another lane has brought the last heartbeat already
	}
	if b.Leaving {
		k.departed, k.previousHeard = max(k.departed, b.Incarnation), nil
		return
	}
	for len(k.previousHeard) <= number {
		k.previousHeard = append(k.previousHeard, 0)
	}
	k.previousHeard[number] = max(k.previousHeard[number], now)
}

// remember notes what earlier incarnations have announced.
func (k *known) remember(all ...Announcement) {
	for _, a := range all {
		k.announced = withAnnouncement(k.announced, a)
	}
}

// withAnnouncement adds a, unless a later heartbeat of its incarnation is known. It does not change
// the elements of all, which a Member shares with its View.
func withAnnouncement(all []Announcement, a Announcement) []Announcement {
	i, known := slices.BinarySearchFunc(all, a, func(x, y Announcement) int { return cmp.Compare(x.Incarnation, y.Incarnation) })
	switch {
	case known && a.Seq > all[i].Seq:
		all = slices.Clone(all)
		all[i] = a
	case !known:
		all = slices.Insert(slices.Clone(all), i, a)
	}
	return all[max(0, len(all)-MaxPrevious):]
}

// Announcements returns what the next incarnation of m must repeat in Heartbeat.Previous, newest first.
func (m *Member) Announcements() []Announcement {
	var repeated []Announcement
	rows := 0
	for _, a := range slices.Backward(withAnnouncement(m.announced, m.announcement())) {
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
	for _, a := range m.announced {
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
	is := func(a Announcement) bool { return a.Incarnation == incarnation }
	return incarnation == m.Departed || slices.ContainsFunc(m.announced, is) || slices.ContainsFunc(m.Previous, is)
}
