package plan

import "time"

// Load counts due times per minute of the clock. The first minute is the one that From is in.
type Load struct {
	From      time.Time
	PerMinute []int
}

func newLoad(w Window) Load {
	minutes := (w.To.Sub(w.From.Truncate(time.Minute)) + time.Minute - 1) / time.Minute
	return Load{From: w.From, PerMinute: make([]int, max(minutes, 0))}
}

func (l *Load) count(at int64) {
	l.PerMinute[min(int((at-l.From.Unix()/60*60)/60), len(l.PerMinute)-1)]++
}

// Peak returns the busiest minute, or the first of them if there are several.
func (l Load) Peak() (at time.Time, count int) {
	at = l.From
	for i, n := range l.PerMinute {
		if n > count {
			at, count = l.From.Truncate(time.Minute).Add(time.Duration(i)*time.Minute), n
		}
	}
	return at, count
}

// Total returns the number of due times.
func (l Load) Total() int {
	total := 0
	for _, n := range l.PerMinute {
		total += n
	}
	return total
}

// Columns combines groups of minutes into columns. Each column has the count of
// its busiest minute.
func (l Load) Columns(minutes int) []int {
	out := make([]int, 0, (len(l.PerMinute)+minutes-1)/minutes)
	for i, n := range l.PerMinute {
		if i%minutes == 0 {
			out = append(out, 0)
		}
		out[len(out)-1] = max(out[len(out)-1], n)
	}
	return out
}
