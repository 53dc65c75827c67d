package held

import "time"

// Now is one reading of a host's two clocks. Wall is the time of day, which may
// jump. Mono counts from a fixed instant and never jumps.
type Now struct {
	Wall time.Time
	Mono time.Duration
}

// Mark is when something last happened, by the monotonic clock. Set is false until it has happened once.
type Mark struct {
	At  time.Duration
	Set bool
}

// Note records that the thing happened at that time. An earlier time than the one stored is ignored, because
// acknowledgements can arrive out of order.
func (m *Mark) Note(at time.Duration) {
	if !m.Set || at > m.At {
		m.At, m.Set = at, true
	}
}

// Wake collects the earliest of the instants at which a step is needed. Set is false while there is none.
type Wake struct {
	In  time.Duration
	Set bool
}

// After asks for a step in d from now, unless an earlier one is needed already. It ignores instants that have
// passed, because the last step has acted on them.
func (w *Wake) After(d time.Duration) {
	isEarliest := !w.Set || d < w.In
	if d > 0 && isEarliest {
		w.In, w.Set = d, true
	}
}
