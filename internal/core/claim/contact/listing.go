package contact

import (
	"cmp"
	"iter"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/run"
)

const (
	// maxRows bounds the rows of numbers in a heartbeat.
	maxRows = 8000
	// maxAnnounced bounds the starts that a heartbeat announces. Others wait until
	// `starting` of some of them is in the log.
	maxAnnounced = 8000
)

// listing holds the claim numbers that heartbeats list. It is updated as each run changes, because going
// through all staged runs for each heartbeat would delay starts by tens of milliseconds.
type listing struct {
	// unannounced holds the numbers of the runs whose starts were not announced, in ascending order.
	unannounced []run.Row
	// announced holds the other runs, by number.
	announced map[int64]*held.Run
	// last is the number of the latest claim.
	last int64
}

// add lists a run that has just been claimed or adopted, as not announced. Its claim number must be the
// highest so far.
func (l *listing) add(h *held.Run) {
	if last := len(l.unannounced) - 1; last >= 0 && l.unannounced[last][1] == h.Number-1 {
		l.unannounced[last][1] = h.Number
		return
	}
	l.unannounced = append(l.unannounced, run.Row{h.Number, h.Number})
}

// announce marks h as announced, so that heartbeats list it as started from now on. It is called when h gets
// its slot, or is adopted.
func (l *listing) announce(h *held.Run) {
	l.remove(h)
	h.Start.Announced, l.announced[h.Number] = true, h
}

// remove takes h out of the listing, and splits its range of numbers if need be. It is called when the run is
// forgotten, and by announce. h must be listed.
func (l *listing) remove(h *held.Run) {
	if h.Start.Announced {
		delete(l.announced, h.Number)
		return
	}
	i, _ := slices.BinarySearchFunc(l.unannounced, h.Number, func(r run.Row, n int64) int { return cmp.Compare(r[1], n) })
	rest := []run.Row{{l.unannounced[i][0], h.Number - 1}, {h.Number + 1, l.unannounced[i][1]}}
	rest = slices.DeleteFunc(rest, func(r run.Row) bool { return r[0] > r[1] })
	l.unannounced = slices.Replace(l.unannounced, i, i+1, rest...)
}

// List gives h the next claim number, and has heartbeats list it. It is called once for each run, when that is
// claimed or adopted.
func (s *Starts) List(h *held.Run) {
	s.listing.last++
	h.Number = s.listing.last
	s.listing.add(h)
	if h.Start.InLog { // it was adopted
		s.listing.announce(h)
	}
}

// Unlist has heartbeats no longer list h, when the worker forgets it.
func (s *Starts) Unlist(h *held.Run) { s.listing.remove(h) }

// NextHeartbeat returns the number of the heartbeat that is about to be sent, and the claims that it lists. The
// starts that it announces wait for its acknowledgement.
func (s *Starts) NextHeartbeat(announced iter.Seq[*held.Run], now held.Now) (int64, run.Claims) {
	s.heartbeats++
	s.NoticeStall(announced, now)
	return s.heartbeats, s.claims()
}

// claims returns the claim numbers that a heartbeat lists: the runs that are started, those that are only
// held, and the starts that this heartbeat announces. If there are more ranges than maxRows, the started runs
// come first, and the rest are only counted.
func (s *Starts) claims() run.Claims {
	var started []int64
	var announced []*held.Run
	for number, h := range s.listing.announced {
		started = append(started, number)
		byHeartbeat := h.Start.Listed > 0 || s.stalled
		if byHeartbeat && !h.Start.InLog {
			announced = append(announced, h)
		}
	}
	c := run.Claims{Last: s.listing.last}
	c.Started, c.Unlisted = list(run.Rows(started), maxRows, c.Unlisted)
	c.Held, c.Unlisted = list(s.listing.unannounced, maxRows-len(c.Started), c.Unlisted)
	c.Announced = s.announceByHeartbeat(announced)
	return c
}

// announceByHeartbeat returns the claim numbers of the runs whose starts the current heartbeat announces, and notes in
// each run which heartbeat did so first. Every heartbeat repeats earlier announcements until the `starting`
// event is in the log. New ones beyond maxAnnounced are marked as overflowed, and wait.
func (s *Starts) announceByHeartbeat(runs []*held.Run) []run.Row {
	slices.SortFunc(runs, func(a, b *held.Run) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Number, b.Number))
	})
	numbers := make([]int64, 0, len(runs))
	for _, h := range runs {
		h.Start.Overflowed = h.Start.Listed == 0 && len(numbers) >= maxAnnounced
		if h.Start.Overflowed {
			continue
		}
		numbers = append(numbers, h.Number)
		if h.Start.Listed == 0 {
			h.Start.Listed = s.heartbeats
		}
	}
	return run.Rows(numbers)
}

// rank is 0 for a run that an earlier heartbeat has announced, and otherwise 1. A heartbeat puts the former
// first, because they must be repeated.
func rank(h *held.Run) int64 { return 1 - min(h.Start.Listed, 1) }

// list returns a copy of the first ranges of claim numbers, as many as still fit into a heartbeat (most). It
// also returns unlisted, increased by the number of claims that it left out.
func list(rows []run.Row, most int, unlisted int) ([]run.Row, int) {
	most = min(most, len(rows))
	return append([]run.Row(nil), rows[:most]...), unlisted + run.Count(rows[most:])
}
