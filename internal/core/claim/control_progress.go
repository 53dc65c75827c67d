package claim

import "time"

// maxLookups bounds how many ends of control may be known that were not reached
// yet.
const maxLookups = 8

// ControlProgress tells the shell when to send ControlRead. It compares the offset up to which the control
// topic has been consumed with the end offsets that were looked up. The zero value has read nothing. It is not
// safe for concurrent use.
type ControlProgress struct {
	next int64
	ends []lookup // not reached yet, the oldest first
}

// lookup is an end offset of the control topic, and when it was asked for.
type lookup struct {
	asked time.Duration
	end   int64
}

// Read records that every record before the offset next has been passed on as Controlled. The shell calls it
// after each fetch. If that reaches an end that was looked up, it returns true and when the latest such end
// was asked for, which the shell sends as ControlRead.
func (h *ControlProgress) Read(next int64) (asked time.Duration, news bool) {
	h.next = max(h.next, next)
	for len(h.ends) > 0 && h.ends[0].end <= h.next {
		asked, news = h.ends[0].asked, true
		h.ends = h.ends[1:]
	}
	return asked, news
}

// Ended records the end offset that Kafka has returned for a look-up that began at asked. It returns the same
// as Read, because the end may have been reached already. If too many ends are waiting, it replaces the
// newest, since older ones are reached first.
func (h *ControlProgress) Ended(asked time.Duration, end int64) (time.Duration, bool) {
	if len(h.ends) == maxLookups {
		h.ends = h.ends[:maxLookups-1]
	}
	h.ends = append(h.ends, lookup{asked, end})
	return h.Read(h.next)
}

// ControlOffsets notices offsets of the control topic that have no record, which is a sign of compaction. The
// shell keeps it, because it must also see the records of other clusters, which do not reach the State.
type ControlOffsets struct {
	next       int64
	contiguous bool
}

// Read notes whether a record's offset directly follows the previous one. The shell calls it for every record
// that it consumes.
func (o *ControlOffsets) Read(offset int64) {
	o.contiguous = o.contiguous && offset == o.next
	o.next = offset + 1
}

// TakeContiguous reports whether no offset was missing since its last call, and begins a new period. The shell
// calls it to fill in each Controlled.
func (o *ControlOffsets) TakeContiguous() bool {
	contiguous := o.contiguous
	o.contiguous = true
	return contiguous
}
