package job

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/text/suggest"
)

// The limits of locks.
const (
	MaxLockName = 63
	MaxPermits  = 100
	MaxLocks    = 10_000
)

// IsLockName reports whether a lock may have the name.
func IsLockName(name string) bool { return OnlyAlphanumeric(name, "._-") && len(name) <= MaxLockName }

// LockNameHint says which names a lock may have.
func LockNameHint() string { return fmt.Sprintf("letters, digits and . _ -, at most %d", MaxLockName) }

// lock checks that the lock of j exists, and that nothing of a run outlives its permit.
func (c *Checker) lock(j *Job) {
	switch {
	case j.Lock == "":
		return
	case !IsLockName(j.Lock):
		c.fail("lock", "is not a valid lock name", LockNameHint())
	case j.LockPermits == 0 && c.Locks == nil:
		c.fail("lock_permits", "is missing", "the number of runs that may hold the lock at a time")
	case j.LockPermits == 0:
		hint := "define it at the top level of the file, as in locks: {" + j.Lock + ": 1}"
		if near := suggest.Nearest(j.Lock, SortedKeys(c.Locks)); near != "" {
			hint = "did you mean " + near + "?"
		}
		c.fail("lock", fmt.Sprintf("there is no lock %q", j.Lock), hint)
	}
	if j.Linger {
		c.fail("linger", "cannot be combined with lock, because the background processes would continue after the lock is released", "remove one of them")
	}
	if j.OnWorkerExit == ExitKeep {
		c.fail("on_worker_exit", `"keep" cannot be combined with lock, because the command would continue after the lock is released`, "remove one of them")
	}
}
