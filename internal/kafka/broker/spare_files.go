package broker

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// Once root has used its reserve on ext4, no other user gets a block, not even one that it has just released. It can
// only write to blocks that a file already has. So a file that must grow is copied into an empty file with more blocks,
// which then takes its name.

// movingFile is the name of a spare file until it replaces another.
const movingFile = "belfry-moving.tmp"

// leastGrowth is how much a file can at least grow after a move.
const leastGrowth = 16 << 10

// spareSize is a capacity of spare files, and how many of them maxSetAside has.
type spareSize struct{ capacity, count uint64 }

func spareSizes() []spareSize {
	return []spareSize{
		{64 << 10, 96},                // indexes, and partitions that get few records
		{256 << 10, 32},               // the same, later
		{rollBytes + (256 << 10), 40}, // a segment, until the cleaner ends it
		{4 << 20, 4},                  // the commit log, which is not shortened without a checkpoint
		{12 << 20, 4},                 // a state log, which kfake compacts at 10 MiB
	}
}

// spareFile is an empty file without a name that has the blocks for capacity bytes.
type spareFile struct {
	file     *os.File
	capacity uint64
}

// spareFiles is sorted by capacity.
type spareFiles []spareFile

func (s spareFiles) size() (bytes uint64) {
	for _, spare := range s {
		bytes += spare.capacity
	}
	return bytes
}

// fill adds files until they have about limit bytes together. A small limit goes to the small files first, because
// each file that grows needs one.
func (s *spareFiles) fill(dir string, limit uint64) {
	for _, size := range spareSizes() {
		has := uint64(0)
		for _, spare := range *s {
			if spare.capacity == size.capacity {
				has++
			}
		}
		for ; has < size.count && s.size()+size.capacity <= limit; has++ {
			err := s.add(dir, size.capacity)
			if err != nil {
				return // the next measurement tries again
			}
		}
	}
}

func (s *spareFiles) add(dir string, capacity uint64) error {
	file, err := openUnnamed(dir)
	if err != nil {
		return err
	}
	err = allocateAhead(file, int64(capacity))
	if err != nil {
		return errors.Join(err, file.Close())
	}
	*s = slices.Insert(*s, s.firstWith(capacity), spareFile{file, capacity})
	return nil
}

// firstWith returns the index of the smallest file with room for n bytes, or the number of files.
func (s spareFiles) firstWith(n uint64) int {
	i, _ := slices.BinarySearchFunc(s, n, func(spare spareFile, n uint64) int { return cmp.Compare(spare.capacity, n) })
	return i
}

// take removes the smallest file with room for n bytes.
func (s *spareFiles) take(n uint64) (spare spareFile, found bool) {
	i := s.firstWith(n)
	if i == len(*s) {
		return spareFile{}, false
	}
	spare = (*s)[i]
	*s = slices.Delete(*s, i, i+1)
	return spare, true
}

func (s *spareFiles) close() {
	for _, spare := range *s {
		_ = spare.file.Close() // it has no content
	}
	*s = nil
}

// moveToSpare replaces a file by a copy with room for at least more bytes, and reports whether it did. Nothing else may
// write the file meanwhile. After a crash, the file has the same content either way.
func (b *Broker) moveToSpare(path string, more int) bool {
	b.moving.Lock()
	defer b.moving.Unlock()
	info, err := os.Stat(path)
	if err != nil {
		return false
	}
	spare := b.space.aside.takeSpare(uint64(info.Size()) + uint64(more) + leastGrowth)
	if spare == nil {
		return false
	}
	defer func() { _ = spare.Close() }() // it is synced, or not used
	err = b.failure.check(b.replaceBy(spare, path))
	if err != nil {
		b.o.Log.Warn("cannot use the disk space that was set aside", "file", path, "error", err)
		return false
	}
	// Later syncs of the file do not cover its name.
	err = b.syncPath(filepath.Dir(path))
	if err != nil {
		b.failure.set(err)
	}
	return true
}

// replaceBy copies the file at path into spare, and gives spare its name.
func (b *Broker) replaceBy(spare *os.File, path string) error {
	// A write that the disk has lost would otherwise go unnoticed.
	if err := b.syncPath(path); err != nil {
		return err
	}
	old, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(spare, old)
	moving := filepath.Join(b.data(), movingFile)
	err = errors.Join(err, old.Close(), spare.Sync(), disk.RemoveIfExists(moving))
	if err != nil {
		return err
	}
	if err := linkUnnamed(spare, moving); err != nil {
		return err
	}
	return os.Rename(moving, path)
}

// makePartitionFolders is called at the start, and when the topics have changed. kfake makes the folder of a partition
// for its first record. But a folder needs a block, and no spare file can provide that.
func (b *Broker) makePartitionFolders() {
	if !b.space.aside.usesSpares() {
		return
	}
	topics, _ := disk.ReadTopics(b.data()) // kfake makes the folders that are missing
	for _, t := range topics {
		for number := range t.Partitions {
			_ = os.MkdirAll(filepath.Join(b.data(), disk.PartitionName(t.Name, number)), 0o755)
		}
	}
}
