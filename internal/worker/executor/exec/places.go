package exec

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// memoryFolder is in memory on Linux. Jobs that clean up the temporary folder or fill its disk do not affect it.
const memoryFolder = "/dev/shm"

// places has the beginnings of the paths of one executor's temporary folders.
type places struct {
	// onDisk is in TMPDIR, and inMemory in memoryFolder. inTmp is for a worker whose TMPDIR is closed to other users.
	onDisk, inMemory, inTmp string
}

func newPlaces() places {
	name := outputFolderPrefix + rand.Text()[:12] + "-"
	return places{onDisk: filepath.Join(os.TempDir(), name), inMemory: filepath.Join(memoryFolder, name), inTmp: filepath.Join("/tmp", name)}
}

func (p places) all() []string { return []string{p.onDisk, p.inMemory, p.inTmp} }

// temporary returns the place on disk. forOthers says that users beside the worker's must reach it.
func (p places) temporary(forOthers bool) string {
	if forOthers && !isOpenToAll(filepath.Dir(p.onDisk)) {
		return p.inTmp
	}
	return p.onDisk
}

// isOpenToAll reports whether every user may pass through the folders of a path.
func isOpenToAll(path string) bool {
	for path = filepath.Clean(path); path != filepath.Dir(path); path = filepath.Dir(path) {
		info, err := os.Stat(path)
		if err != nil || info.Mode().Perm()&0o001 == 0 {
			return false
		}
	}
	return true
}

// sweepFolders removes the folders of executors that have died, as far as this user may.
func (p places) sweepFolders() error {
	var errs []error
	for _, prefix := range []string{p.onDisk, p.inMemory} {
		paths, err := filepath.Glob(filepath.Join(filepath.Dir(prefix), outputFolderPrefix+"*"))
		errs = append(errs, err)
		for _, path := range paths {
			if dir, err := lockFolder(path, unix.LOCK_EX|unix.LOCK_NB); err == nil {
				_ = (&outputFolder{dir: dir}).remove()
			}
		}
	}
	return errors.Join(errs...)
}
