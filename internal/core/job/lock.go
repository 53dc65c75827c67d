package job

import (
	"fmt"
	"strconv"
	"strings"
)

// The limits of locks.
const (
	MaxLockName = 63
	MaxPermits  = 100
	maxLocks    = 10_000
)

// lockDefinition is an entry of locks. Each job gets a copy of the permits, so a lock needs no record of its own.
type lockDefinition struct {
	permits int
	named
}

// openLocks reads the locks of a file. Several files may define a lock if they agree.
func (p *parse) openLocks(y *yamlFile) {
	for i := 0; y.locks != nil && i < len(y.locks.pairs); i++ {
		kv, permits := y.locks.pairs[i], 0
		fail := func(message, hint string) { p.fail(y.source.problem(kv.at, kv.path("locks"), message, hint)) }
		if kv.value != nil && kv.value.kind == scalar {
			permits, _ = strconv.Atoi(strings.TrimSuffix(kv.value.text, ".0"))
		}
		first, taken := p.locks[kv.key]
		switch {
		case !taken && len(p.locks) == maxLocks:
			fail(fmt.Sprintf("the files define more than %d locks", maxLocks), "")
			return
		case kv.value == nil: // already reported
		case !isLockName(kv.key):
			fail("this is not a name for a lock", lockNameHint())
		case permits < 1 || permits > MaxPermits:
			fail(fmt.Sprintf("expected a number of permits from 1 to %d", MaxPermits), "with 1, one run holds the lock at a time")
		case taken && first.permits != permits:
			fail(fmt.Sprintf("is %d here, but %d at %s:%s", permits, first.permits, first.file, first.at), "define the lock once")
		}
		if !taken {
			p.locks[kv.key] = lockDefinition{min(max(permits, 1), MaxPermits), named{y.source.name, kv.at}}
		}
	}
}

func isLockName(name string) bool { return legal(name, "._-") && len(name) <= MaxLockName }

func lockNameHint() string { return fmt.Sprintf("letters, digits and . _ -, at most %d", MaxLockName) }

// lock checks that the lock of j exists, and that nothing of a run outlives its permit.
func (c *checker) lock(j *Job) {
	switch {
	case j.Lock == "":
		return
	case !isLockName(j.Lock):
		c.fail("lock", "is not a name for a lock", lockNameHint())
	case j.LockPermits == 0 && c.locks == nil:
		c.fail("lock_permits", "is missing", "the number of runs that may hold the lock at a time")
	case j.LockPermits == 0:
		hint := "define it beside jobs, as in locks: {" + j.Lock + ": 1}"
		if near := nearest(j.Lock, sortedKeys(c.locks)); near != "" {
			hint = "did you mean " + near + "?"
		}
		c.fail("lock", fmt.Sprintf("there is no lock %q", j.Lock), hint)
	}
	if j.Linger {
		c.fail("linger", "the background processes would go on without the lock", "remove linger or lock")
	}
	if j.OnWorkerExit == ExitKeep {
		c.fail("on_worker_exit", "with keep, the command would go on without the lock", "remove on_worker_exit or lock")
	}
}

// LocksYAML returns the line of a job file that defines the locks of the jobs, or "". Where they
// disagree about the permits of a lock, the lowest number counts.
func LocksYAML(jobs []Job) string {
	permits := map[string]int{}
	for i := range jobs {
		if j := &jobs[i]; j.Lock != "" && (permits[j.Lock] == 0 || j.LockPermits < permits[j.Lock]) {
			permits[j.Lock] = j.LockPermits
		}
	}
	if len(permits) == 0 {
		return ""
	}
	entries := sortedKeys(permits)
	for i, name := range entries {
		entries[i] = scalarOf(name) + ": " + strconv.Itoa(permits[name])
	}
	return "locks: {" + strings.Join(entries, ", ") + "}\n"
}
