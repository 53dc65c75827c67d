package claim

// None stands for the committed offset of a partition without one.
const None int64 = -1

// ClaimedOffsets holds, for each partition of a queue, the offset below which runs were claimed or may have
// been. A claimer keeps one, to recognise records that it reads a second time. The consumer group commits
// these offsets with its claims. If Kafka has lost one, every run in that partition may have been claimed. The
// zero value doubts no run.
type ClaimedOffsets struct{ until map[int32]int64 }

// Load sets a partition's offset from what the group has committed, which may be None. The claimer calls it
// for each partition before a session begins. If the committed offset is not between start and end, all
// present records are doubted. lost reports that this is so, and that there are such records.
func (m *ClaimedOffsets) Load(partition int32, committed, start, end int64) (lost bool) {
	if committed < start || committed > end {
		m.Claimed(partition, end)
		return start < end
	}
	m.Claimed(partition, committed)
	return false
}

// Claimed records that a partition's records below the offset next were claimed. The claimer calls it after
// each committed claim. The offset never moves back.
func (m *ClaimedOffsets) Claimed(partition int32, next int64) {
	if m.until == nil {
		m.until = map[int32]int64{}
	}
	m.until[partition] = max(m.until[partition], next)
}

// Doubts reports whether the record at that offset may have been claimed before. The claimer asks for each
// polled run, and such a run starts only after its shard has confirmed it.
func (m *ClaimedOffsets) Doubts(partition int32, offset int64) bool {
	return offset < m.until[partition]
}
