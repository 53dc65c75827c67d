package broker

import (
	"os"
	"sync"
)

const (
	// maxSetAside is enough for the heartbeats and events of an ordinary installation for some hours.
	maxSetAside = 128 << 20
	// releaseStep is the least that is released at a time. A program that goes on writing takes what is left of it.
	releaseStep = 16 << 10
	// refillStep is the least that is added at a time.
	refillStep = 256 << 10
)

// setAside is disk space that the broker has allocated for the time when another program has filled the disk. Its
// files have no names, so they are in no backup, and are gone with the process. It is safe for concurrent use, and a nil
// one is empty.
//
// Usually it is one file, which shrinks to release space. But ext4 gives released blocks to the reserve of root first,
// if root has used that. There the space is kept in spare files, which can replace the files that must grow (spare_files.go).
type setAside struct {
	dir string
	// rootReserve is how many bytes of the disk this process may not use. It is 0 except on ext4.
	rootReserve uint64

	mu     sync.Mutex
	file   *os.File // nil if the file system cannot allocate space
	size   uint64
	spares spareFiles
}

func newSetAside(dir string) *setAside {
	file, _ := openUnnamed(dir) // without it, the broker can still use what is free
	return &setAside{dir: dir, file: file, rootReserve: rootReserve(dir)}
}

// usesSpares reports whether the space is kept in spare files.
func (a *setAside) usesSpares() bool { return a != nil && a.rootReserve > 0 }

// refill grows the space while the disk has room. It takes at most a twentieth of what would be available without it.
func (a *setAside) refill(available uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	has := a.size + a.spares.size()
	want := min((available+has)/20, maxSetAside)
	if a.file == nil || want < has+refillStep {
		return
	}
	if a.usesSpares() {
		a.spares.fill(a.dir, want-a.size)
		return
	}
	err := allocate(a.file, int64(want))
	if err == nil {
		a.size = want
	}
}

// release frees at least n bytes, or all that it has. It returns false if it had none, or if root would get the space.
func (a *setAside) release(n uint64) bool {
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.usesSpares() && rootUsesReserve(a.dir, a.rootReserve) {
		return false
	}
	released := false
	for wanted := n + releaseStep; wanted > 0; {
		if a.size == 0 {
			a.beginSpare()
		}
		step := min(wanted, a.size)
		if step == 0 {
			break
		}
		a.size -= step
		err := a.file.Truncate(int64(a.size))
		if err != nil {
			break
		}
		wanted -= step
		released = true
	}
	return released
}

// beginSpare makes a spare file the one that shrinks, if there is one. The caller holds the lock.
func (a *setAside) beginSpare() {
	spare, found := a.spares.take(0)
	if !found {
		return
	}
	_ = a.file.Close() // it is empty
	a.file = spare.file
	// Only blocks within the length of a file can be released bit by bit. This takes no new ones.
	err := allocate(a.file, int64(spare.capacity))
	if err == nil {
		a.size = spare.capacity
	}
}

// takeSpare removes the smallest spare file with room for n bytes, and returns it. It returns nil if there is none.
func (a *setAside) takeSpare(n uint64) *os.File {
	a.mu.Lock()
	defer a.mu.Unlock()
	spare, _ := a.spares.take(n)
	return spare.file
}

func (a *setAside) left() uint64 {
	if a == nil {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.size + a.spares.size()
}

func (a *setAside) close() {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.file != nil {
		_ = a.file.Close() // it has no content
	}
	a.spares.close()
	a.file, a.size = nil, 0
}
