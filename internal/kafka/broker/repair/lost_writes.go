package repair

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// A disk that fails for a moment can lose some blocks of a file, and store later ones. The file then has zeros in
// its middle. If no sync had covered that place, nothing from there on was promised to anybody, and the
// file is cut there. Before that place, zeros are damage.

// SyncedEndsFile has a disk.Checkpoint with the ends and sizes of the latest sync. It is not synced itself.
const SyncedEndsFile = "belfry-synced"

// SyncAfterCrash syncs what a crashed broker has left in data, and notes that in synced. After a failed sync, Linux
// keeps the lost data in memory until the next reboot. So it also drops what followed the checkpoint from there.
func SyncAfterCrash(data string, synced disk.Synced) error {
	if disk.Exists(filepath.Join(data, disk.CleanFile)) {
		return nil
	}
	if err := synced.Update(data, disk.SyncPath); err != nil {
		return err
	}
	var checkpoint disk.Checkpoint
	readNote(filepath.Join(data, disk.CheckpointFile), &checkpoint)
	recent := []string{producersPath(data), groupsPath(data), filepath.Join(data, CommitLogFile)}
	logs, err := disk.Partitions(data)
	if err != nil {
		return err
	}
	for _, p := range logs {
		for _, base := range slices.Backward(p.Segments) {
			recent = append(recent, p.Path(base, ".dat"), p.Path(base, ".idx"))
			if base < checkpoint.Ends[disk.PartitionName(p.Topic, p.Number)] {
				break
			}
		}
	}
	for _, path := range recent {
		err := disk.DropCache(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// readNote decodes the entry at the start of a file. It leaves v unchanged if there is none.
func readNote(path string, v any) {
	raw, _ := os.ReadFile(path)
	disk.ReadEntry(raw[:disk.SoundEntry(raw)], v)
}

// readSyncedEnds finds out how far the files were synced, if the crashed process has recorded that.
func (in *Inspection) readSyncedEnds() {
	outdated, err := usedByEarlierRelease(in.data)
	if !in.crashed || in.Checkpoint.Sizes == nil || outdated || err != nil {
		return
	}
	in.synced = &disk.Checkpoint{}
	readNote(filepath.Join(in.data, SyncedEndsFile), in.synced)
}

// unsynced reports whether no sync is known to have covered the next batch of the partition.
func (c *partitionCheck) unsynced() bool {
	return c.synced != nil && c.broken == nil && c.next >= max(c.durable, c.synced.Ends[c.p.Dir])
}

// unsyncedEntry reports the same of a place in a state log. previous is the entry before it, or nil.
func (in *Inspection) unsyncedEntry(name string, at int, previous []byte) bool {
	if in.synced == nil {
		return false
	}
	if name != CommitLogFile {
		return int64(at) >= max(in.Checkpoint.Sizes[name], in.synced.Sizes[name])
	}
	var e CommitEntry // sizes do not tell, because this log is often shortened
	return previous != nil && disk.Unmarshal(previous[disk.EntryHeader:], &e) == nil && e.Number >= syncedEntry(in.data)
}

// hasHole reports whether zeros reach from within s to the end of a sector of the file raw. That end may be
// a little behind s: a batch begins with zeros, so it is still sound if the hole covers only those.
func (s span) hasHole(raw []byte) bool {
	const zeros = 32 // more than a sound header has in a row
	after := s.at + len(s.bytes)
	for sector := s.at - s.at%Sector; sector < after && sector+Sector <= len(raw); sector += Sector {
		end := sector + Sector
		from := max(s.at, min(end, after)-zeros)
		if len(bytes.Trim(raw[from:end], "\x00")) == 0 {
			return true
		}
	}
	return false
}

// cutAt notes that the partition loses everything from a byte of a segment on.
func (c *partitionCheck) cutAt(base int64, at int) {
	p := c.p
	p.Dir, p.Segments = filepath.Join(c.data, p.Dir), c.bases()
	c.cuts = append(c.cuts, cut{p: p, segment: base, at: int64(at), offset: c.next})
	c.isCut = true
}

// lostEntry reports whether entry i of an index, which only checkpoints sync, reaches into a hole.
func (c *partitionCheck) lostEntry(idx []byte, i int) bool {
	entry := disk.EntryAt(idx, i)
	if !c.crashed || c.next < c.durable || entry == nil {
		return false
	}
	next := disk.EntryAt(idx, i+1)
	holeFollows := next != nil && next[0] == 0 // an entry begins with its version
	return entry[0] == 0 || holeFollows
}

// readAppended is like read, for a file that the broker appends to. Until the next reboot, Linux may fail to
// read the place of a lost write. readAppended then returns what comes before, and the caller checks that this is enough.
func (in *Inspection) readAppended(name string, required bool) (raw []byte, incomplete bool) {
	raw, problem := in.load(name)
	switch {
	case problem == readFailed && in.synced != nil:
		return raw, true
	case problem == readFailed, problem == missing && required:
		in.report(name, problem)
	}
	return raw, false
}
