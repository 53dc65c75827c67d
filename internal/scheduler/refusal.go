package scheduler

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

const (
	// maxAside is the maximum number of jobs of a shard that are set aside.
	// Beyond it, the oldest one is tried again.
	maxAside = 1000
	// tryClosedAgain is how long a cluster stays closed before the scheduler
	// tries to write to it again. An administrator may have granted the rights
	// in the meantime.
	tryClosedAgain = time.Minute
	// confirmations is how often Kafka must refuse the records of a job or a topic before the shard
	// gives them up. Brokers learn of a new permission or limit one after the other, and one outdated
	// answer must not stop a job until it is edited, or lose a minute of notices.
	confirmations = 5
)

// errRetryLocks ends a term. A lock that is set aside has no definition that a user could change.
var errRetryLocks = errors.New("trying again to write the locks whose records Kafka has refused")

// refusedError means that Kafka refused a record because of its content or
// topic. Repeating the decision would fail again.
type refusedError struct {
	record *kgo.Record
	job    string // to which the record belongs, or ""
	err    error
}

func (r *refusedError) Error() string {
	return fmt.Sprintf("a record of %d bytes for %s was refused: %v", len(r.record.Value), r.record.Topic, r.err)
}

func (r *refusedError) Unwrap() error { return r.err }

// refusals contains what a loop must not try again, over all its terms. jobs
// contains the jobs that are set aside, oldest first. until contains, for each
// of them, the offset in the jobs topic from which a definition is new. closed
// contains the clusters that cannot be written, and muted the topics of dead
// letters and notices, with the time of the last attempt. counts contains how
// often Kafka has refused the records of each job or topic.
type refusals struct {
	jobs   []string
	until  map[string]int64
	closed map[string]time.Time
	muted  map[string]time.Time
	counts map[refusal]int
}

// refusal is a job whose records are too large, or a topic that may not be written.
type refusal struct{ job, topic string }

// count counts a refusal, and reports whether Kafka has repeated it often enough.
func (r *refusals) count(of refusal) (confirmed bool) {
	if r.counts == nil {
		r.counts = map[refusal]int{}
	}
	r.counts[of]++
	return r.counts[of] >= confirmations
}

// forgetUnconfirmed forgets the refusals that Kafka has not repeated.
func (r *refusals) forgetUnconfirmed() {
	maps.DeleteFunc(r.counts, func(_ refusal, n int) bool { return n < confirmations })
}

// isMuted reports whether dead letters or notices cannot be written to the topic.
func (r *refusals) isMuted(topic string) bool {
	since, muted := r.muted[topic]
	return muted && time.Since(since) < tryClosedAgain
}

// aside sets a job aside until there is a definition at the offset until or
// later.
func (r *refusals) aside(job string, until int64) {
	if r.until == nil {
		r.until = map[string]int64{}
	}
	if _, known := r.until[job]; !known {
		r.jobs = append(r.jobs, job)
	}
	r.until[job] = until
	if len(r.jobs) > maxAside {
		delete(r.until, r.jobs[0])
		r.jobs = r.jobs[1:]
	}
}

func isLock(name string) bool {
	_, ok := run.LockOf(name)
	return ok
}

// hasLocks reports whether a lock is set aside.
func (r *refusals) hasLocks() bool { return slices.ContainsFunc(r.jobs, isLock) }

// releaseLocks forgets the locks that are set aside.
func (r *refusals) releaseLocks() {
	r.jobs = slices.DeleteFunc(r.jobs, isLock)
	maps.DeleteFunc(r.until, func(name string, _ int64) bool { return isLock(name) })
}

// known reports whether the definition at the offset is the one with which its
// job was set aside, or an older one.
func (r *refusals) known(job string, offset int64) bool { return offset < r.until[job] }

// recordRefusal records what must not be tried again after err. It returns false if the
// error says nothing about this, or is not confirmed yet. The definitions before the offset
// jobs had been read.
func (l *loop) recordRefusal(err error, jobs int64) (recorded bool) {
	var refused *refusedError
	if !errors.As(err, &refused) {
		return false
	}
	switch kafka.Classify(refused.err) {
	case kafka.ClassTooLarge:
		job := refused.job
		if job == "" {
			return false
		}
		// A lower limit can affect hundreds of jobs, and each confirmation reloads the shard.
		confirmed := len(l.refused.jobs) > 0 || l.refused.count(refusal{job: job})
		if !confirmed {
			return false
		}
		l.refused.aside(job, jobs)
		l.metrics.setAside.WithLabelValues(run.ReasonOversized).Inc()
		l.o.Log.Error("stopped a job because its records are too large for Kafka. Make its definition smaller, or raise the topic's max.message.bytes and edit the job",
			"job", job, "topic", refused.record.Topic, "bytes", len(refused.record.Value), "error", refused.err)
		return true
	case kafka.ClassAuthorization:
		confirmed := l.refused.count(refusal{topic: refused.record.Topic})
		if !confirmed {
			return false
		}
		if l.mute(refused.record.Topic) {
			return true
		}
		cluster, ok := l.o.Names.Cluster(refused.record.Topic)
		if !ok {
			return false
		}
		if l.refused.closed == nil {
			l.refused.closed = map[string]time.Time{}
		}
		l.refused.closed[cluster] = time.Now()
		l.publishClosed()
		l.metrics.setAside.WithLabelValues(run.ReasonNotAuthorized).Inc()
		l.o.Log.Error("a cluster's runs are waiting because Kafka denies writes to its topics. Retrying every minute",
			"cluster", cluster, "topic", refused.record.Topic, "error", refused.err)
		return true
	case kafka.ClassNone, kafka.ClassFenced, kafka.ClassTimeout, kafka.ClassTopicGone, kafka.ClassUnreachable,
		kafka.ClassClosed, kafka.ClassOther:
	}
	return false
}

// mute notes that a topic cannot be written. It returns false for a topic that the shard
// needs: runs go on without dead letters, notices and timers.
func (l *loop) mute(topic string) bool {
	names := l.o.Names
	if topic != names.Notices() && topic != names.Dead() && topic != names.TimerState() && !strings.HasPrefix(topic, names.DeadOf("")) {
		return false
	}
	if l.refused.muted == nil {
		l.refused.muted = map[string]time.Time{}
	}
	l.refused.muted[topic] = time.Now()
	l.metrics.setAside.WithLabelValues(run.ReasonNotAuthorized).Inc()
	l.o.Log.Error("cannot write to the topic for dead letters, notices or timers. Retrying every minute. Run belfry doctor to check that it exists and is writable", "topic", topic)
	return true
}

// publishClosed publishes the clusters that this shard has closed, for the heartbeats.
func (l *loop) publishClosed() {
	closed := slices.Sorted(maps.Keys(l.refused.closed))
	l.status.closed.Store(&closed)
}

// closed returns the clusters that this scheduler has closed, as listed in its
// heartbeats.
func (s *scheduler) closed() (listed []member.Closed, more int) {
	all := map[string]bool{}
	if loops := s.status.loops.Load(); loops != nil {
		for _, l := range *loops {
			if closed := l.status.closed.Load(); closed != nil {
				for _, cluster := range *closed {
					all[cluster] = true
				}
			}
		}
	}
	names := slices.Sorted(maps.Keys(all))
	for _, name := range names[:min(len(names), topic.MaxListed)] {
		listed = append(listed, member.Closed{Cluster: name, Reason: run.ReasonNotAuthorized})
	}
	return listed, len(names) - len(listed)
}

// refusedBefore returns the earlier refusals as inputs for a new term.
func (l *loop) refusedBefore() []shard.Input {
	inputs := make([]shard.Input, 0, len(l.refused.jobs)+len(l.refused.closed))
	for _, job := range l.refused.jobs {
		inputs = append(inputs, shard.SetAside{Job: job, Reason: run.ReasonOversized})
	}
	for cluster := range l.refused.closed {
		inputs = append(inputs, shard.ClusterClosed{Cluster: cluster, Reason: run.ReasonNotAuthorized})
	}
	return inputs
}

// reopened returns inputs for the clusters that will be tried again.
func (l *loop) reopened(now time.Time) []shard.Input {
	var inputs []shard.Input
	for cluster, since := range l.refused.closed {
		if now.Sub(since) >= tryClosedAgain {
			delete(l.refused.closed, cluster)
			inputs = append(inputs, shard.ClusterClosed{Cluster: cluster})
		}
	}
	if len(inputs) > 0 {
		l.publishClosed()
	}
	return inputs
}
