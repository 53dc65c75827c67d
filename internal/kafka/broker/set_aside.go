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
// file has no name, so it is in no backup, and is gone with the process. It is safe for concurrent use, and a nil
// one is empty.
type setAside struct {
	mu   sync.Mutex
	file *os.File // nil if the file system cannot allocate space
	size uint64
}

func newSetAside(dir string) *setAside {
	file, _ := openUnnamed(dir) // without it, the broker can still use what is free
	return &setAside{file: file}
}

// refill grows the space while the disk has room. It takes at most a twentieth of what would be available without it.
func (a *setAside) refill(available uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	want := min((available+a.size)/20, maxSetAside)
	if a.file == nil || want < a.size+refillStep {
		return
	}
	err := allocate(a.file, int64(want))
	if err == nil {
		a.size = want
	}
}

// release frees at least n bytes, or all that it has. It returns false if it had none.
func (a *setAside) release(n uint64) bool {
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.size == 0 {
		return false
	}
	a.size -= min(n+releaseStep, a.size)
	return a.file.Truncate(int64(a.size)) == nil
}

func (a *setAside) left() uint64 {
	if a == nil {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.size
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
	a.file, a.size = nil, 0
}
