package run

import (
	"slices"
	"time"
)

// MaxGaps is the number of gaps that a shard keeps apart.
const MaxGaps = 8

// GapExpired is the reason of a gap whose events Kafka had deleted before a move.
const GapExpired = "expired"

// Gap is a period of which the ledger lacks the events. A due time in it may have run.
type Gap struct {
	// From is zero if the gap has no known beginning.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to"`
	// Reason is ReasonRestored, ReasonSalvaged, ReasonEventsLost, ReasonMoved, GapMoving or GapExpired.
	Reason string `json:"reason" bound:"word"`
	// NothingRan says that no event is lost: the due times were passed over without one.
	NothingRan bool `json:"nothing_ran,omitzero"`
}

// Words says why the events are missing.
func (g *Gap) Words() string {
	switch g.Reason {
	case ReasonRestored:
		return "an earlier backup was restored"
	case ReasonSalvaged:
		return "the damaged data folder was salvaged"
	case ReasonEventsLost:
		return "Kafka deleted the events while no scheduler was running"
	case ReasonMoved:
		return "the jobs had moved to another Kafka"
	case GapMoving:
		return "the jobs were moving to another Kafka"
	}
	return "the events have been deleted"
}

// Gaps are those of one shard, in the order of their ends.
type Gaps []Gap

// With returns the gaps with further ones. Beyond MaxGaps, the oldest two become one, so
// that nothing unknown becomes known.
func (gs Gaps) With(more ...Gap) Gaps {
	sorted := slices.Concat(gs, more)
	slices.SortStableFunc(sorted, func(a, b Gap) int { return a.To.Compare(b.To) })
	var all Gaps
	for _, g := range sorted {
		if last := len(all) - 1; last >= 0 && all[last].Reason == g.Reason && !g.From.After(all[last].To) {
			g, all = all[last].join(g), all[:last]
		}
		all = append(all, g)
	}
	for ; len(all) > MaxGaps; all = all[1:] {
		all[1] = all[0].join(all[1])
	}
	return all
}

func (g *Gap) join(later Gap) Gap {
	if g.From.Before(later.From) {
		later.From = g.From
	}
	later.NothingRan = later.NothingRan && g.NothingRan
	return later
}

// At returns a gap that contains a due time, or nil. It prefers one in which something may have run.
func (gs Gaps) At(due time.Time) (found *Gap) {
	for i := range gs {
		if g := &gs[i]; !due.Before(g.From) && !due.After(g.To) && (found == nil || found.NothingRan) {
			found = g
		}
	}
	return found
}

// GapMoving is the reason of the time that a planned move to another Kafka takes. Its due times are not missed.
const GapMoving = "moving"

// EndOfMove returns the end of the planned move during which a due time came, or zero.
func (gs Gaps) EndOfMove(due time.Time) time.Time {
	for _, g := range gs {
		if g.Reason == GapMoving && !due.Before(g.From) && !due.After(g.To) {
			return g.To
		}
	}
	return time.Time{}
}
