package owner

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/scheduler/process"
	"github.com/belfry-cron/belfry/internal/scheduler/status"
)

const (
	// maxAside is the maximum number of jobs of a shard that are set aside. Beyond it, the oldest one is tried again.
	maxAside = 1000
	// tryClosedAgain is how long a cluster stays closed, or a topic muted, before the owner writes to it
	// again. An administrator may have granted the rights in the meantime.
	tryClosedAgain = time.Minute
	// confirmations is how often Kafka must refuse the records of a job or a topic before the shard
	// gives them up. Brokers learn of a new permission or limit one after the other, and one outdated
	// answer must not stop a job until it is edited, or lose a minute of notices.
	confirmations = 5
)

// errRetryLocks ends a term in which a lock is set aside, so that the next term tries it again. A job comes back when
// it is edited, but a lock has no definition that a user could change.
var errRetryLocks = errors.New("trying again to write the locks whose records Kafka has refused")

// refusedError means that Kafka refused a record because of its size or its topic. The next term would make the
// same decision, and fail in the same way.
type refusedError struct {
	record *kgo.Record
	job    string // to which the record belongs, or ""
	err    error
}

// Error names the record's size and topic, for the log line of the term that it has ended.
func (r *refusedError) Error() string {
	return fmt.Sprintf("a record of %d bytes for %s was refused: %v", len(r.record.Value), r.record.Topic, r.err)
}

// Unwrap returns Kafka's error, so that kafka.Classify can tell why the record was refused.
func (r *refusedError) Unwrap() error { return r.err }

// refusals remembers what Kafka keeps refusing, so that one job or one topic does not fail every term of its shard. It
// belongs to the owner's goroutine, and lasts as long as that.
type refusals struct {
	p      *process.Process
	status *status.Shard
	// jobs contains the jobs that are set aside because their records are too large, oldest first. until has,
	// for each of them, the offset in the jobs topic from which a definition is new.
	jobs  []string
	until map[string]int64
	// closed has the clusters whose queues may not be written. muted has the same for the topics of dead letters,
	// notices and timers. The value is when Kafka last refused a record.
	closed, muted map[string]time.Time
	// counts says how often Kafka has refused the records of each job or topic.
	counts map[refusal]int
}

// refusal is a job whose records are too large, or a topic that may not be written.
type refusal struct{ job, topic string }

// newRefusals returns the empty memory of the records that Kafka keeps refusing. An owner calls it once, before its first term.
func newRefusals(p *process.Process, st *status.Shard) *refusals {
	return &refusals{p: p, status: st, until: map[string]int64{}, closed: map[string]time.Time{}, muted: map[string]time.Time{}, counts: map[refusal]int{}}
}

// learnFrom looks at the error that has ended a term, and notes what the next term must do without. The owner calls it after each
// failed term. causeRemoved is true if it has set a job aside, closed a cluster or muted a topic, so that the next
// term can begin without a long pause. jobsRead is how far the term had read the definitions.
func (r *refusals) learnFrom(err error, jobsRead int64) (causeRemoved bool) {
	if errors.Is(err, errRetryLocks) {
		r.jobs = slices.DeleteFunc(r.jobs, isLock)
		maps.DeleteFunc(r.until, func(name string, _ int64) bool { return isLock(name) })
	}
	var refused *refusedError
	if !errors.As(err, &refused) {
		return false
	}
	class := kafka.Classify(refused.err)
	if class == kafka.ClassTooLarge && refused.job != "" {
		// A lower limit can affect hundreds of jobs, and each confirmation reloads the shard. So only the first job needs them.
		confirmed := len(r.jobs) > 0 || r.count(refusal{job: refused.job})
		if confirmed {
			r.setAside(refused, jobsRead)
		}
		return confirmed
	}
	confirmed := class == kafka.ClassAuthorization && r.count(refusal{topic: refused.record.Topic})
	return confirmed && r.stopWriting(refused)
}

// count counts one refusal for learnFrom, and reports whether Kafka has now repeated it often enough to be believed.
func (r *refusals) count(of refusal) (confirmed bool) {
	r.counts[of]++
	return r.counts[of] >= confirmations
}

// forgetUnconfirmed forgets the refusals that Kafka has not repeated often enough. serve calls it after a term that has
// lasted for a minute, so that rare outdated answers do not add up over weeks.
func (r *refusals) forgetUnconfirmed() {
	maps.DeleteFunc(r.counts, func(_ refusal, n int) bool { return n < confirmations })
}

// setAside stops the job of a record that is too large, until there is a definition of it at the offset until or later.
// learnFrom calls it when the refusal is confirmed. It takes effect in the next term.
func (r *refusals) setAside(refused *refusedError, until int64) {
	if _, known := r.until[refused.job]; !known {
		r.jobs = append(r.jobs, refused.job)
	}
	r.until[refused.job] = until
	if len(r.jobs) > maxAside {
		delete(r.until, r.jobs[0])
		r.jobs = r.jobs[1:]
	}
	r.p.Metrics.SetAside.WithLabelValues(run.ReasonOversized).Inc()
	r.p.Log.Error("stopped a job because its records are too large for Kafka. Make its definition smaller, or raise the topic's max.message.bytes and edit the job",
		"job", refused.job, "topic", refused.record.Topic, "bytes", len(refused.record.Value), "error", refused.err)
}

// stopWriting makes the next terms leave out a topic for tryClosedAgain. learnFrom calls it when Kafka has confirmed that the topic
// may not be written. Runs go on without dead letters, notices and timers, and only one cluster's runs wait for its queue.
// It returns false for any other topic, because the shard cannot work without that.
func (r *refusals) stopWriting(refused *refusedError) (stopped bool) {
	names, name := r.p.Names, refused.record.Topic
	optional := name == names.Notices() || name == names.Dead() || name == names.TimerState() || strings.HasPrefix(name, names.DeadOf(""))
	cluster, ofCluster := names.Cluster(name)
	switch {
	case optional:
		r.muted[name] = time.Now()
		r.p.Log.Error("cannot write to the topic for dead letters, notices or timers. Retrying every minute. Run belfry doctor to check that it exists and is writable", "topic", name)
	case ofCluster:
		r.closed[cluster] = time.Now()
		r.status.Closed.Set(slices.Sorted(maps.Keys(r.closed)))
		r.p.Log.Error("a cluster's runs are waiting because Kafka denies writes to its topics. Retrying every minute", "cluster", cluster, "topic", name, "error", refused.err)
	default:
		return false
	}
	r.p.Metrics.SetAside.WithLabelValues(run.ReasonNotAuthorized).Inc()
	return true
}

// isMuted reports whether Kafka has denied writes to a topic of dead letters, notices or timers within the last minute. It is asked
// before such a record is added to a transaction, and before the timer feed starts.
func (r *refusals) isMuted(topic string) bool {
	since, muted := r.muted[topic]
	return muted && time.Since(since) < tryClosedAgain
}

// isLock reports whether a name among the jobs that are set aside is that of a lock. A lock's state is stored like a job's.
func isLock(name string) bool {
	_, ok := run.LockOf(name)
	return ok
}

// hasLocks reports whether a lock is set aside. The term asks once, a minute after its load, and then ends with errRetryLocks.
func (r *refusals) hasLocks() bool { return slices.ContainsFunc(r.jobs, isLock) }

// inputs returns the inputs that tell a new core which jobs are set aside and which clusters are closed. Each load
// passes them to the core before any definition.
func (r *refusals) inputs() (inputs []shard.Input) {
	for _, job := range r.jobs {
		inputs = append(inputs, shard.SetAside{Job: job, Reason: run.ReasonOversized})
	}
	for cluster := range r.closed {
		inputs = append(inputs, shard.ClusterClosed{Cluster: cluster, Reason: run.ReasonNotAuthorized})
	}
	return inputs
}

// reopenClusters opens the clusters that have been closed for tryClosedAgain, and returns the inputs that tell the core. The term calls it
// before each step. If Kafka still denies the writes, the next commit fails and the cluster is closed again.
func (r *refusals) reopenClusters(now time.Time) (inputs []shard.Input) {
	for cluster, since := range r.closed {
		if now.Sub(since) >= tryClosedAgain {
			delete(r.closed, cluster)
			inputs = append(inputs, shard.ClusterClosed{Cluster: cluster})
		}
	}
	if len(inputs) > 0 {
		r.status.Closed.Set(slices.Sorted(maps.Keys(r.closed)))
	}
	return inputs
}
