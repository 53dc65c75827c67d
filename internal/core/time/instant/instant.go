package instant

import "time"

// Earliest returns the earlier of two times.
func Earliest(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// Latest returns the later of two times.
func Latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Sooner is like Earliest, but takes the zero time for never.
func Sooner(a, b time.Time) time.Time {
	if a.IsZero() || b.IsZero() {
		return Latest(a, b)
	}
	return Earliest(a, b)
}
