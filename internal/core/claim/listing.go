package claim

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// listing holds the claim numbers that heartbeats list. It is updated as each run changes, because going
// through all staged runs for each heartbeat would delay starts by tens of milliseconds.
type listing struct {
	// unannounced holds the numbers of the runs whose starts were not announced, in ascending order.
	unannounced []run.Row
	// announced holds the other runs, by number.
	announced map[int64]*held
}

// add lists a run that has just been claimed or adopted, as not announced. Its claim number must be the
// highest so far.
func (l *listing) add(h *held) {
	if last := len(l.unannounced) - 1; last >= 0 && l.unannounced[last][1] == h.number-1 {
		l.unannounced[last][1] = h.number
		return
	}
	l.unannounced = append(l.unannounced, run.Row{h.number, h.number})
}

// announce marks h as announced, so that heartbeats list it as started from now on. It is called when h gets
// its slot, or is adopted.
func (l *listing) announce(h *held) {
	l.remove(h)
	h.announced, l.announced[h.number] = true, h
}

// remove takes h out of the listing, and splits its range of numbers if need be. It is called when the run is
// forgotten, and by announce. h must be listed.
func (l *listing) remove(h *held) {
	if h.announced {
		delete(l.announced, h.number)
		return
	}
	i, _ := slices.BinarySearchFunc(l.unannounced, h.number, func(r run.Row, n int64) int { return cmp.Compare(r[1], n) })
	rest := []run.Row{{l.unannounced[i][0], h.number - 1}, {h.number + 1, l.unannounced[i][1]}}
	rest = slices.DeleteFunc(rest, func(r run.Row) bool { return r[0] > r[1] })
	l.unannounced = slices.Replace(l.unannounced, i, i+1, rest...)
}
