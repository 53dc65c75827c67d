package run

import "time"

// Creation tells a job apart from the deleted jobs that had its name. A job that is deleted and created again is another job.
//
// The fences of a name only grow, also across a deletion. So the fence in a run, its events, its output and its dead letter
// says to which job they belong, whichever release has written them and whatever the clocks have shown.
type Creation struct {
	// Fence is the highest fence that the name had when the job was created.
	Fence int64 `json:"fence" bound:"count"`
	// At is when the job was applied. It is zero if a release up to 0.11 has created the job, which then owns everything.
	At time.Time `json:"at" clock:"limit"`
}

// Owns reports whether something belongs to this job, and not to a deleted one of the same name. Its fence decides. What
// has none, such as a request or a run that was never dispatched, is judged by its time. If that is zero too, the job owns it.
func (c Creation) Owns(fence int64, at time.Time) bool {
	switch {
	case c.At.IsZero():
		return true
	case fence != 0:
		return fence > c.Fence
	}
	return at.IsZero() || !at.Before(c.At)
}
