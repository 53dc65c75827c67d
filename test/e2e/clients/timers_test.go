package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	expired   = "orders.expired"
	timerJobs = 6
)

func TestClientsSetTimers(t *testing.T) {
	installed := os.Getenv("BELFRY_TEST_CLIENTS")
	if installed == "" {
		t.Skip("SKIPPED: it needs a JDK, Maven and Python; run make suite NAME=clients")
	}
	s := newShop(t)
	jars, err := kafkatest.Jars(t.Context(), kafkatest.Latest)
	require.NoError(t, err)
	source := filepath.Join(s.Dir, "Shop.java")
	require.NoError(t, os.WriteFile(source, []byte(javaProducer), 0o600))
	start := func(suffix string) []*producer {
		broker, timers := s.Kafka.Brokers[0], s.Names.Timers()
		return []*producer{
			startProducer(t, "java"+suffix, "java", "-cp", jars+"/*", source, broker, timers),
			startProducer(t, "librdkafka"+suffix, filepath.Join(installed, "bin/python"), "-c", pythonProducer, broker, timers),
		}
	}
	producers := start("")
	s.commitAndAbort(producers)
	s.leaveOpen(producers[0], producers[1])
	s.leaveOpen(producers[1], producers[0])
	s.cancel(producers)

	s.resize(3)
	producers = start("-resized") // the first ones would take minutes to notice
	s.commitAndAbort(producers)
	used := map[int32]bool{}
	s.read(s.Names.Timers(), func(r *kgo.Record) { used[r.Partition] = true })
	require.Len(t, used, 3)
	s.leaveOpen(producers[0], producers[1])
	s.leaveOpen(producers[1], producers[0])
	s.cancel(producers)
}

// shop is an installation on real Kafka whose jobs send the keys of their timers to the topic expired.
type shop struct {
	*site.Installation
	t *testing.T
	// fired has the keys that must have fired so far, and refused the records that must be dead letters.
	fired, refused []string
}

func newShop(t *testing.T) *shop {
	brokers, dir := kafkatest.Run(t, kafkatest.Options{Version: kafkatest.Latest, Brokers: 1}), t.TempDir()
	bin, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	in, err := site.NewInstallation(dir, bin, kafka.Options{Brokers: brokers.Brokers()}, topic.DefaultPrefix)
	require.NoError(t, err)
	t.Cleanup(in.Stop)
	_, err = in.Run(t.Context(), "topics", "create", "--clusters", in.Cluster, "--shards", "4", "--timers")
	require.NoError(t, err)
	_, err = in.Run(t.Context(), "topics", "create", "--topic", expired, "--partitions", "1", "--replication", "1")
	require.NoError(t, err)
	policy := filepath.Join(dir, "policy.yaml")
	require.NoError(t, os.WriteFile(policy, []byte("topics: ["+expired+"]\n"), 0o600))
	require.NoError(t, in.StartMember("scheduler", "scheduler", "--clusters", in.Cluster))
	require.NoError(t, in.StartMember(fmt.Sprint("worker-", os.Getpid()), "worker", "--cluster", in.Cluster, "--policy", policy))
	file := []byte("jobs:\n")
	for i := range timerJobs {
		file = fmt.Appendf(file, "- {name: expire-%d, timers: {}, kafka: {topic: %s}}\n", i, expired)
	}
	require.NoError(t, in.Apply(t.Context(), "jobs.yaml", string(file)))
	return &shop{Installation: in, t: t}
}

// orders returns three keys for each job, and the records that set and cancel their timers.
func orders(prefix string, at time.Time) (keys, sets, cancels []string) {
	for i := range 3 * timerJobs {
		key := fmt.Sprint(prefix, "-", i)
		keys = append(keys, key)
		sets = append(sets, fmt.Sprintf(`{"job":"expire-%d","type":"set","key":%q,"at":%q}`, i%timerJobs, key, at.Format(time.RFC3339Nano)))
		cancels = append(cancels, fmt.Sprintf(`{"job":"expire-%d","type":"cancel","key":%q}`, i%timerJobs, key))
	}
	return keys, sets, cancels
}

// commitAndAbort checks that only committed records count, also among the malformed ones.
func (s *shop) commitAndAbort(producers []*producer) {
	for _, p := range producers {
		_, sets, _ := orders(p.name+"-aborted", time.Now())
		p.write(append(sets, "aborted, and not JSON")...)
		p.do("abort")

		keys, sets, _ := orders(p.name+"-committed", time.Now())
		malformed := []string{"not JSON from " + p.name, fmt.Sprintf(`{"job":"expire-1","type":"set","key":%q,"at":"soon"}`, p.name)}
		p.commit(slices.Concat(malformed, sets)...)
		s.fired, s.refused = append(s.fired, keys...), append(s.refused, malformed...)
	}
	s.check("committed timers")
}

// leaveOpen checks that the timers of other fire while an earlier transaction of slow is open.
func (s *shop) leaveOpen(slow, other *producer) {
	open, sets, _ := orders(slow.name+"-open", time.Now())
	slow.write(sets...)
	keys, sets, _ := orders(other.name+"-behind", time.Now())
	other.commit(sets...)
	s.fired = append(s.fired, keys...)
	s.check("the timers behind the open transaction of " + slow.name)
	slow.do("commit")
	s.fired = append(s.fired, open...)
	s.check("the timers in that transaction")
}

// cancel checks that each client can cancel the timers of the other, unless it aborts.
func (s *shop) cancel(producers []*producer) {
	require.NoError(s.t, s.Members["scheduler"].Freeze()) // so that it reads sets and cancels together
	due := time.Now().Add(10 * time.Second)
	for i, p := range producers {
		other := producers[1-i]
		_, sets, cancels := orders(p.name+"-cancelled", due)
		p.commit(sets...)
		other.commit(cancels...)

		keys, sets, cancels := orders(p.name+"-kept", due.Add(time.Second)) // the cancelled ones would fire first
		p.commit(sets...)
		other.write(cancels...)
		other.do("abort")
		s.fired = append(s.fired, keys...)
	}
	require.NoError(s.t, s.Members["scheduler"].Thaw())
	require.True(s.t, time.Now().Before(due), "the test is invalid: some cancels came after their times")
	site.Until(s.t, due)
	s.check("the timers that were not cancelled")
}

func (s *shop) resize(partitions int) {
	cl, err := s.Kafka.Client()
	require.NoError(s.t, err)
	defer cl.Close()
	answers, err := kadm.NewClient(cl).UpdatePartitions(s.t.Context(), partitions, s.Names.Timers())
	require.NoError(s.t, err)
	require.NoError(s.t, answers.Error())
}

// check waits for the expected messages and dead letters. There must be one of each, and no others.
func (s *shop) check(what string) {
	var fired, refused []string
	began := time.Now()
	site.Await(s.t, patience, what, func() bool {
		fired, refused = nil, nil
		s.read(expired, func(r *kgo.Record) { fired = append(fired, string(r.Key)) })
		s.read(s.Names.Dead(), func(r *kgo.Record) {
			letter, err := topic.DecodeDeadLetter(r.Value)
			require.NoError(s.t, err)
			require.Regexp(s.t, "^timer refused: (the record is not JSON|at: must be a time)", letter.Reason)
			refused = append(refused, string(letter.Value))
		})
		return len(fired) >= len(s.fired) && len(refused) >= len(s.refused)
	})
	s.t.Logf("waited %s for %s", time.Since(began).Round(time.Millisecond), what)
	require.ElementsMatch(s.t, s.fired, fired, what)
	require.ElementsMatch(s.t, s.refused, refused, what)
}

func (s *shop) read(name string, each func(*kgo.Record)) {
	require.NoError(s.t, fetch.ReadAll(s.t.Context(), s.Kafka, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		each(r)
		return nil
	}))
}
