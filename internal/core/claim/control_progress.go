package claim

import "time"

// maxLookups bounds how many ends of control may be known that were not reached
// yet.
const maxLookups = 8

// ControlProgress tells when to report ControlRead. It compares how far the control
// topic was read with the ends that it had when they were looked up. The zero
// value has read nothing.
type ControlProgress struct {
	next int64
	ends []lookup // not reached yet, the oldest first
}

type lookup struct {
	asked time.Duration
	end   int64
}

// Read notes that every record before next was read and passed on as
// Controlled. If that reaches an end that was looked up, it returns true and
// when the latest such end was looked up.
func (h *ControlProgress) Read(next int64) (asked time.Duration, news bool) {
	h.next = max(h.next, next)
	for len(h.ends) > 0 && h.ends[0].end <= h.next {
		asked, news = h.ends[0].asked, true
		h.ends = h.ends[1:]
	}
	return asked, news
}

// Ended notes the end of control that was looked up at asked, and returns the same as
// Read. If too many ends are waiting, it replaces the latest: older ones are reached
// first.
func (h *ControlProgress) Ended(asked time.Duration, end int64) (time.Duration, bool) {
	if len(h.ends) == maxLookups {
		h.ends = h.ends[:maxLookups-1]
	}
	h.ends = append(h.ends, lookup{asked, end})
	return h.Read(h.next)
}

// ControlOffsets notices offsets of control that have no record. It also sees the records of other
// clusters, which do not reach the State.
type ControlOffsets struct {
	next       int64
	contiguous bool
}

// Read notes a record at that offset.
func (o *ControlOffsets) Read(offset int64) {
	o.contiguous = o.contiguous && offset == o.next
	o.next = offset + 1
}

// TakeContiguous reports whether no offset was missing since the last call.
func (o *ControlOffsets) TakeContiguous() bool {
	contiguous := o.contiguous
	o.contiguous = true
	return contiguous
}
