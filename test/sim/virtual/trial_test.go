//go:build synctests

package virtual

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	trialBrokers, trialShards = 3, 2
	// rowSpan is the time over which a world's rows are spread. If some have hit no request by then,
	// the world goes on for up to rowOvertime.
	rowSpan, rowOvertime = time.Minute, 3 * time.Minute
	// recovery is how long Belfry may take to finish its work after the last fault.
	recovery = 2 * time.Minute
	// maxFailures is how many failures of one world are printed.
	maxFailures = 8
)

// trial is a world with whole processes behind a relay, and users.
type trial struct {
	*world

	version version
	relay   *relay
	users   *users
	log     *slog.Logger
	data    string // the server's folder

	// memoryPressure is what the workers read in place of the real host's, in percent.
	memoryPressure atomic.Int64

	exits     atomic.Int64 // of processes that nobody has stopped
	recreated map[string]time.Time
	playing   string // the name of the current scene
	failures  int
}

// scene is a fault that takes its own time, and ends itself.
type scene struct {
	name string
	play func(*trial)
}

// runTrial runs the load under the faults of a hand, and judges the result.
func runTrial(test *testing.T, h hand, log *slog.Logger) {
	t := &trial{
		world:   newSizedWorld(test, h.seed, trialBrokers, trialShards, kfake.MaxVersions(h.version.requests())),
		version: h.version, log: log, data: test.TempDir(), recreated: map[string]time.Time{},
	}
	t.relay = newRelay(t.network.DialContext, h.seed, log)
	t.users = t.newUsers()
	t.writeHooks()
	t.applyLoad()
	t.spreadLeaders()
	from := time.Now()
	defer t.stopAll() // also after a failure: goroutines that stay would hide it behind a deadlock
	for _, name := range []string{"scheduler-1", "scheduler-2", "worker-1", "worker-2", "server"} {
		t.boot(name)
	}
	t.pass(2 * time.Second)
	defer t.users.giveUp()
	stopOrders := t.users.begin()
	t.pass(6 * time.Second)

	for _, s := range h.scenes {
		t.t.Logf("%s %s", clock(time.Now()), s.name)
		t.log.Info(s.name)
		t.playing = s.name + ": "
		s.play(t)
		t.playing = ""
	}
	if len(h.rows) > 0 {
		t.playRows(h.rows)
	}

	stopOrders()
	until := time.Now()
	t.pass(longestDelay)
	t.await(recovery, func() bool { return len(t.unfinished(until)) == 0 })
	for _, what := range t.unfinished(until) {
		t.failf("%s", what)
	}
	t.users.giveUp()
	t.stopAll()
	t.pass(time.Second) // for the readers of the topics
	t.judge(from, until)
	if t.failures > maxFailures {
		t.t.Logf("%d more failures are not shown", t.failures-maxFailures)
	}
}

// playRows lets the rows take their turns. Processes restart and leaders move meanwhile, which is also
// what makes clients send the rarer kinds of requests.
func (t *trial) playRows(rows []row) {
	changes := []func(){
		func() { t.crash("worker-1") },
		func() { t.crash("scheduler-1") },
		func() { t.restart("worker-2") },
		func() { t.restart("scheduler-2") },
		t.spreadLeaders,
	}
	t.dice.Shuffle(len(changes), func(i, j int) { changes[i], changes[j] = changes[j], changes[i] })
	began := time.Now()
	t.relay.dealer.deal(rows, rowSpan)
	t.deleteSpareTopic()
	for _, change := range changes {
		t.pass(rowSpan / time.Duration(len(changes)+1))
		change()
	}
	t.pass(time.Until(began.Add(rowSpan)))
	for len(t.relay.dealer.unhit()) > 0 && time.Since(began) < rowSpan+rowOvertime {
		t.provoke(t.relay.dealer.unhit())
		t.pass(4 * time.Second)
	}
	for _, r := range t.relay.dealer.unhit() {
		t.failf("%s never hit a request", r)
	}
	t.relay.dealer.deal(nil, 0)
}

// provoke makes the processes send the kinds of requests that the rows wait for.
func (t *trial) provoke(rows []row) {
	t.log.Info("provoke", "rows", rows)
	waits := func(keys ...kmsg.Key) bool {
		return slices.ContainsFunc(rows, func(r row) bool { return slices.Contains(keys, r.key) })
	}
	if waits(kmsg.OffsetForLeaderEpoch) {
		t.spreadLeaders()
	}
	if waits(kmsg.DescribeLogDirs) { // the server looks for a full disk when its records are not acknowledged
		stall := t.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: t.names.Audit(), Err: kerr.NotEnoughReplicas, Count: -1})
		go t.users.request("stalled-at-" + clock(time.Now())) // all other requests may be refused before they are written
		t.pass(5 * time.Second)
		stall.Remove()
	}
	if waits(kmsg.DescribeGroups) { // a new server looks for the reports of those that have ended
		t.restart("server")
		t.pass(10 * time.Second)
	}
	if waits(kmsg.CreateTopics, kmsg.DescribeConfigs) {
		t.deleteSpareTopic()
		t.restart("scheduler-2")
	}
	if waits(kmsg.LeaveGroup, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.OffsetFetch, kmsg.FindCoordinator, kmsg.InitProducerID, kmsg.ApiVersions) {
		t.restart("worker-2")
	}
}

// deleteSpareTopic gives the next scheduler that starts a topic to create.
func (t *trial) deleteSpareTopic() {
	_ = t.fake.DeleteTopic(t.names.Retries(spareCluster)) // it may still be missing
}

// spreadLeaders elects new leaders by the seed. Heartbeats keep theirs.
func (t *trial) spreadLeaders() {
	t.log.Info("new leaders")
	all, err := kmsg.NewPtrMetadataRequest().RequestWith(t.t.Context(), t.cl)
	require.NoError(t.t, err)
	sizes := map[string]int{}
	for _, topic := range all.Topics {
		sizes[*topic.Topic] = len(topic.Partitions)
	}
	delete(sizes, t.names.Members())
	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		for p := range int32(sizes[name]) {
			require.NoError(t.t, t.fake.MoveTopicPartition(name, p, t.dice.Int32N(trialBrokers)))
		}
	}
}

// await waits until done reports true, but not longer than limit.
func (t *trial) await(limit time.Duration, done func() bool) (inTime bool) {
	for end := time.Now().Add(limit); !done(); t.pass(time.Second) {
		if !time.Now().Before(end) {
			return false
		}
	}
	return true
}

// requireHits fails a scene that has changed no answer.
func (t *trial) requireHits(n int64) {
	if n == 0 {
		t.failf("it never hit a request")
	}
}

// failf fails the world, and lets it go on.
func (t *trial) failf(format string, args ...any) {
	t.t.Helper()
	t.failures++
	if t.failures <= maxFailures {
		t.t.Error(t.playing + fmt.Sprintf(format, args...))
	}
}

func clock(at time.Time) string { return at.UTC().Format("15:04:05.000") }
