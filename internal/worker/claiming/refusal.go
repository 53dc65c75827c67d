package claiming

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/signature"
)

// Rules say which runs a worker refuses, whatever Kafka or a scheduler says. The zero
// value refuses none.
type Rules struct {
	// Trusted contains the keys of which one must have signed the job. If it is
	// empty, nobody must.
	Trusted signature.Keys

	// PerMinute is how many runs of a signed job the worker takes within a minute.
	// Whoever can write to a queue can repeat a signed run.
	PerMinute int

	// Policy may be nil.
	Policy *policy.Policy
}

// farthest is how long before its start a run may be on a queue. Schedulers put it
// there 45 s before at the earliest.
const farthest = 10 * time.Minute

// Why returns why the worker must not run r, or "" if it may. A claimer calls it for each polled run, and
// `belfry try` for its one run. It checks the policy, the parameters and, if there are trusted keys, the
// signature and the rate. A signed run that passes is counted in taken, which may be nil without trusted keys.
func (u *Rules) Why(r *run.Run, now time.Time, taken *perMinute) string {
	if u.Policy != nil {
		if rule := u.Policy.RefusesRun(r); rule != "" {
			return "the worker's policy rejects the job: " + rule
		}
	}
	if err := r.Check(r.Params); err != nil {
		return strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	if len(u.Trusted) == 0 {
		return ""
	}
	start := now
	if r.NotBefore.After(now) {
		start = r.NotBefore
	}
	if err := u.Trusted.Check(r, start); err != nil {
		return err.Error()
	}
	if start.Sub(now) > farthest {
		return "the run was queued too long before its start to have come from a scheduler"
	}
	if !taken.add(minute{r.Job, start.Unix() / 60}, now, u.PerMinute) {
		return fmt.Sprintf("the worker accepts only %d runs of a signed job per minute (--signed-per-minute)", u.PerMinute)
	}
	return ""
}

// minute is a minute in which runs of a job start.
type minute struct {
	job string
	at  int64 // minutes since 1970
}

// perMinute counts the signed runs of each job by the minute in which they start, and forgets the minutes that
// have passed. The claimers of both queues read and write it.
type perMinute struct {
	mu     sync.Mutex
	count  map[minute]int
	passed int64
}

// add counts a signed run for its job and minute. If that minute already has most runs, it counts nothing and
// returns false, and Why refuses the run.
func (p *perMinute) add(m minute, now time.Time, most int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if current := now.Unix() / 60; current > p.passed {
		p.passed = current
		maps.DeleteFunc(p.count, func(m minute, _ int) bool { return m.at < current })
	}
	if p.count[m] >= most {
		return false
	}
	p.count[m]++
	return true
}
