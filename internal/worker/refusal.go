package worker

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/signature"
	"github.com/belfry-cron/belfry/internal/core/topic"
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

// why returns why the worker must not run r, or "".
func (u *Rules) why(r *run.Run, now time.Time, taken *perMinute) string {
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

// perMinute counts the runs of each job by the minute in which they start. It forgets
// the minutes that have passed.
type perMinute struct {
	mu     sync.Mutex
	count  map[minute]int
	passed int64
}

// add counts a run, and returns false if there were most of them already.
func (p *perMinute) add(m minute, now time.Time, most int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.count == nil {
		p.count = map[minute]int{}
	}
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

// refused is a run that the worker must not run, and why.
type refused struct {
	run    run.Run
	record *kgo.Record
	why    string
}

// refusal returns the event about a refused run, and its dead letter.
func (w *worker) refusal(r *refused) (run.Event, *kgo.Record) {
	now := time.Now()
	ev := w.author().Event(run.EventDropped, &r.run, now)
	ev.Reason = run.ReasonRefused + ": " + r.why
	kept := r.run
	kept.Action = kept.WithoutSensitive() // the record is where the letter says
	letter := run.DeadLetter{
		At: now.UTC(), By: w.o.Name, Reason: ev.Reason, Run: &kept,
		Topic: r.record.Topic, Partition: r.record.Partition, Offset: r.record.Offset,
	}
	value, err := topic.EncodeDeadLetter(letter)
	if err != nil {
		w.o.Log.Error("internal error: cannot encode a failure, so it is missing from belfry dead list. Please report this as a bug", "error", err)
	}
	name, partition := w.partitions.ofDead(string(kept.ID))
	return ev, &kgo.Record{Topic: name, Partition: partition, Key: []byte(kept.ID), Value: value}
}
