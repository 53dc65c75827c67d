package member

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/run"
)

// formerMost bounds the earlier lives of a name whose announcements are known. The oldest
// are forgotten first.
const formerMost = 8

// announcement holds the starts that an earlier life of a worker announced in its latest
// beat. Their shards may ask for them after the next life has begun.
type announcement struct {
	incarnation, seq int64
	starts           []run.Row
}

// succeed puts a new life in the place of the one before.
func (v *View) succeed(k *known, b *Beat, now time.Duration) {
	k.ousted, k.former = "", nil
	if status := v.status(k); status == StatusLive || status == StatusSilent {
		k.ousted = k.beat.Cluster
	}
	if k.beat.Leaving {
		k.departed = k.beat.Incarnation
	} else {
		for i := range k.places {
			k.former = append(k.former, k.places[i].heard)
		}
	}
	k.remember(&k.beat)
	v.begin(k, b, now)
}

// hearFormer takes note of a beat of an earlier life.
func (k *known) hearFormer(number int, b *Beat, now time.Duration) {
	k.remember(b)
	if b.Incarnation == k.departed {
		return // another lane has brought the last beat already
	}
	if b.Leaving {
		k.departed, k.former = max(k.departed, b.Incarnation), nil
		return
	}
	for len(k.former) <= number {
		k.former = append(k.former, 0)
	}
	k.former[number] = max(k.former[number], now)
}

// remember notes the starts that b announces, a beat of an earlier life.
func (k *known) remember(b *Beat) {
	i := slices.IndexFunc(k.announced, func(a announcement) bool { return a.incarnation == b.Incarnation })
	switch {
	case i >= 0 && b.Seq > k.announced[i].seq:
		k.announced = slices.Clone(k.announced) // a Member returned before shares the old one
		k.announced[i].starts, k.announced[i].seq = b.Claims.Announced, b.Seq
	case i < 0 && len(b.Claims.Announced) > 0:
		k.announced = append(slices.Clone(k.announced), announcement{b.Incarnation, b.Seq, b.Claims.Announced})
		k.announced = k.announced[max(0, len(k.announced)-formerMost):]
	}
}

// Announces reports whether the latest beat of that life announces the start of the run
// that was claimed under that number.
func (m *Member) Announces(incarnation, number int64) bool {
	if incarnation == m.Incarnation {
		return m.Claims.Announces(number)
	}
	for _, a := range m.announced {
		if a.incarnation == incarnation {
			c := run.Claims{Announced: a.starts}
			return c.Announces(number)
		}
	}
	return false
}
