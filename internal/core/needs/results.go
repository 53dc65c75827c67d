package needs

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/past"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Entry is the result of a due time, or of consecutive ones with the same result.
type Entry struct {
	Due time.Time `json:"due"`
	// Through is the last of several due times. In an unknown entry, it is the last one that was forgotten, or zero.
	Through time.Time  `json:"through,omitzero"`
	Result  run.Result `json:"result" bound:"word"`
	// Run is the run of the last due time whose end counts, if it is known.
	Run run.ID `json:"run,omitempty"`
	// Chain is the ID of the chain that the run belongs to.
	Chain string `json:"chain,omitempty" bound:"maxWho"`
	// At is when the entry was recorded. The oldest are forgotten first.
	At time.Time `json:"at"`
	// Rescheduled marks a skip under a schedule that a release up to 0.12 has replaced. It is not joined, because Put
	// could not part it again. A pending entry has it too, in case its run is skipped.
	Rescheduled bool `json:"rescheduled,omitzero"`

	// Reason, Cause, Missed and Failure are as in run.NeedStatus. Hold is that of a pending run.
	Cause    string            `json:"cause,omitempty" bound:"maxReason"`
	Missed   bool              `json:"missed,omitzero"`
	Blockage run.Blockage      `json:"hold,omitzero"`
	Reason   string            `json:"reason,omitempty" bound:"maxReason"`
	Failure  *run.Failure      `json:"failure,omitempty" copy:"shared"`
	Outputs  map[string]string `json:"outputs,omitempty" bound:"outputs" copy:"shared"`
}

func (e *Entry) last() time.Time {
	if e.Through.IsZero() {
		return e.Due
	}
	return e.Through
}

// Succeeded reports whether the due time succeeded, whether or not its outputs are kept.
func (e *Entry) Succeeded() bool {
	return succeeded(e.Result)
}

// Results are the results of a job's due times, in their order. An entry holds until the next
// begins, so the latest due time at or before an instant is found without the schedule, which may
// have changed since. An unknown entry stands for all due times up to the next entry.
type Results []Entry

// index returns the position of the last entry that begins at or before t, or -1.
func (r Results) index(t time.Time) int {
	i, found := slices.BinarySearchFunc(r, t, func(e Entry, t time.Time) int { return e.Due.Compare(t) })
	if found {
		return i
	}
	return i - 1
}

// counting returns the position of the last entry that begins at or before t and is due. If there is
// none, it returns that of the first entry.
func (r Results) counting(t time.Time) int {
	i := max(r.index(t), 0)
	for i > 0 && r[i].Result == run.ResultNotDue {
		i--
	}
	return i
}

// Find returns the entry that has the result of a due time, or nil.
func (r Results) Find(due time.Time) *Entry {
	if i := r.index(due); i >= 0 && !r[i].last().Before(due) {
		return &r[i]
	}
	return nil
}

// Put records e. If e falls into an entry of several due times, those before and after it keep
// their result. decided is the job's newest decided due time.
func (r Results) Put(e Entry, times past.DueTimes, decided time.Time) Results {
	i := r.index(e.Due)
	old := Entry{Result: run.ResultUnknown, At: e.At}
	if i >= 0 {
		old = r[i]
	}
	if i >= 0 && old.Due.Equal(e.Due) {
		r[i] = e
	} else {
		if i >= 0 && !old.Through.Before(e.Due) {
			r[i].Through, r[i].Run = instant.Latest(old.Due, times.Previous(e.Due)), ""
		}
		i++
		r = slices.Insert(r, i, e)
	}
	if old.Result == run.ResultUnknown || old.last().After(e.last()) {
		r = r.resume(i, old, times, decided)
	}
	return r.align(i+1, times).align(i-1, times)
}

// align moves an unknown entry to its first due time, or removes it if it has none. The time before a job's creation has
// the due times of its current schedule, so an edit may have moved those for which the entry was made.
func (r Results) align(i int, times past.DueTimes) Results {
	if i < 1 || i >= len(r) || r[i].Result != run.ResultUnknown || !r[i].Through.IsZero() || !times.Known(r[i].Due) {
		return r
	}
	first := times.Next(r[i].Due.Add(-1))
	switch {
	case first.IsZero():
	case i+1 < len(r) && !first.Before(r[i+1].Due):
		return slices.Delete(r, i, i+1)
	default:
		r[i].Due = first
	}
	return r
}

// Replace is like Put, and also removes the due times that an earlier schedule had between that of
// e and the next one. A backfill of a chain calls it, since dependants wait until it has covered them.
func (r Results) Replace(e Entry, times past.DueTimes, decided time.Time) Results {
	r = r.Put(e, times, decided)
	next := times.Next(e.Due)
	if next.IsZero() || next.After(decided) {
		next = decided.Add(1)
	}
	r = slices.DeleteFunc(r, func(old Entry) bool { return old.Due.After(e.Due) && old.Due.Before(next) })
	return r.resume(r.index(e.Due), Entry{Result: run.ResultUnknown, At: e.At}, times, decided)
}

// resume lets rest begin at the due time after entry i, if that is decided and has no entry.
func (r Results) resume(i int, rest Entry, times past.DueTimes, decided time.Time) Results {
	rest.Due = times.Next(r[i].last())
	if rest.Result != run.ResultUnknown {
		decided = rest.Through
		if rest.Due.IsZero() || rest.Due.After(decided) { // the schedule has changed, but this one was due
			rest.Due = rest.Through
		}
	}
	if rest.Due.IsZero() || rest.Due.After(decided) || i+1 < len(r) && !r[i+1].Due.After(rest.Due) {
		return r
	}
	if !rest.Through.After(rest.Due) {
		rest.Through = time.Time{}
	}
	return slices.Insert(r, i+1, rest)
}

// Ahead counts the entries of a chain after an instant.
func (r Results) Ahead(chain string, after time.Time) (n int) {
	for _, e := range r[r.index(after)+1:] {
		if e.Chain == chain {
			n++
		}
	}
	return n
}

// join joins entries that agree. Those after now stay apart, because an edit may remove them.
func (r Results) join(now time.Time) Results {
	joined := r[:0]
	for _, e := range r {
		if len(joined) == 0 || e.Due.After(now) || !joinable(&joined[len(joined)-1], &e) {
			joined = append(joined, e)
			continue
		}
		first := &joined[len(joined)-1]
		if e.Result == run.ResultUnknown {
			first.Through = instant.Latest(first.Through, e.Through)
		} else {
			first.Through, first.Run, first.At = e.last(), e.Run, instant.Latest(first.At, e.At)
		}
	}
	clear(r[len(joined):])
	return joined
}

func joinable(a, b *Entry) bool {
	plain := func(e *Entry) bool {
		return e.Result != run.ResultPending && e.Failure == nil && len(e.Outputs) == 0 && !e.Rescheduled
	}
	sameReason := a.Reason == b.Reason && a.Cause == b.Cause && a.Missed == b.Missed
	return plain(a) && plain(b) && a.Result == b.Result && sameReason && a.Chain == b.Chain
}

// Reopen removes the skips of the due times in a range, which are decided again.
func (r Results) Reopen(open run.Range, times past.DueTimes) Results {
	skipped := func(e *Entry) bool { return e.Result == run.ResultSkipped || e.Result == run.ResultNotDue }
	r = slices.DeleteFunc(r, func(e Entry) bool { return skipped(&e) && open.Contains(e.Due) && open.Contains(e.last()) })
	for i := range r {
		switch e := &r[i]; {
		case !skipped(e):
		case open.Contains(e.last()):
			e.Through, e.Run = instant.Latest(e.Due, times.Previous(open.From)), ""
		case open.Contains(e.Due):
			e.Due = instant.Sooner(times.Next(open.To), e.Through)
		}
	}
	return r
}
