package jobfile

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// lockDefinition is an entry of locks. Each job gets a copy of the permits, so a lock needs no record of its own.
type lockDefinition struct {
	permits int
	named
}

// openLocks reads the locks of a file. Several files may define a lock if they agree.
func (p *parse) openLocks(y *yamlFile) {
	for i := 0; y.locks != nil && i < len(y.locks.Pairs); i++ {
		kv, permits := y.locks.Pairs[i], 0
		fail := func(message, hint string) {
			p.fail(y.source.problem(y.source.at(kv.Key), pathOf(kv, "locks"), message, hint))
		}
		if kv.Value != nil && kv.Value.Kind == scalar {
			permits, _ = strconv.Atoi(strings.TrimSuffix(kv.Value.Text, ".0"))
		}
		first, taken := p.locks[kv.Key.Text]
		switch {
		case !taken && len(p.locks) == job.MaxLocks:
			fail(fmt.Sprintf("the files define more than %d locks", job.MaxLocks), "")
			return
		case kv.Value == nil: // already reported
		case !job.IsLockName(kv.Key.Text):
			fail("this is not a valid lock name", job.LockNameHint())
		case permits < 1 || permits > job.MaxPermits:
			fail(fmt.Sprintf("expected a number of permits from 1 to %d", job.MaxPermits), "with 1, one run holds the lock at a time")
		case taken && first.permits != permits:
			fail(fmt.Sprintf("is %d here, but %d at %s:%s", permits, first.permits, first.file, first.at), "define the lock once")
		}
		if !taken {
			permits = min(max(permits, 1), job.MaxPermits)
			p.locks[kv.Key.Text] = lockDefinition{permits, named{y.source.name, y.source.at(kv.Key)}}
		}
	}
}

// LocksYAML returns the line of a job file that defines the locks of the jobs, or "". Where they
// disagree about the permits of a lock, the lowest number counts.
func LocksYAML(jobs []job.Job) string {
	permits := map[string]int{}
	for i := range jobs {
		if j := &jobs[i]; j.Lock != "" && (permits[j.Lock] == 0 || j.LockPermits < permits[j.Lock]) {
			permits[j.Lock] = j.LockPermits
		}
	}
	if len(permits) == 0 {
		return ""
	}
	entries := job.SortedKeys(permits)
	for i, name := range entries {
		entries[i] = scalarOf(name) + ": " + strconv.Itoa(permits[name])
	}
	return "locks: {" + strings.Join(entries, ", ") + "}\n"
}
