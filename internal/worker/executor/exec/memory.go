package exec

// A command counts as one process if its others hold at most a tenth as much memory, or smallProcesses bytes.
// That leaves room for a few shells.
const smallProcesses = 8 << 20

// memorySamples finds the peak memory of a command whose cgroup does not count it.
//
// The kernel then only knows the peak of each process. Those peaks do not add up, because processes share pages
// and reach their peaks at different times. So there is a figure only if one process holds nearly all the memory.
type memorySamples struct {
	// largest is the highest peak of one process so far, and others the highest sum of the rest, in bytes.
	largest, others int64
	// mostProcesses is the highest number of processes in a sample.
	mostProcesses int
}

// add measures the processes that the command has now.
func (m *memorySamples) add(pids []int) {
	var largest, sum int64
	for _, pid := range pids {
		peak := peakResident(pid)
		largest = max(largest, peak)
		sum += peak
	}
	m.largest = max(m.largest, largest)
	m.others = max(m.others, sum-largest)
	m.mostProcesses = max(m.mostProcesses, len(pids))
}

// peak returns the peak of the whole command in bytes, or 0 if it is unknown. atEnd is as keeper.End.PeakBytes.
// Without that figure, a small child may have come and gone between two samples.
func (m *memorySamples) peak(atEnd int64) int64 {
	largest := max(m.largest, atEnd)
	isKnown := m.mostProcesses == 1 || m.mostProcesses > 1 && atEnd > 0
	if !isKnown || m.others > max(largest/10, smallProcesses) {
		return 0
	}
	return largest + m.others
}
