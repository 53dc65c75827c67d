package conformance

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestAJobSetAsideIsSeen checks a job whose runs are larger than their topic
// allows. It is shown as set aside, with the reason in words, until it is
// defined again.
func TestAJobSetAsideIsSeen(t *testing.T) {
	conform(t, func(w *world) {
		w.belfry("topics", "create", "--clusters", "cluster-a")
		_, err := kadm.NewClient(w.cl).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{
			{Op: kadm.SetConfig, Name: "max.message.bytes", Value: new("4000")},
		}, w.names.Runs("cluster-a"))
		require.NoError(t, err)
		w.scheduler("s1")
		w.worker("w1", "cluster-a")
		noise := make([]byte, 20_000) // cannot be compressed
		_, _ = rand.Read(noise)
		const big = `
jobs:
  - {name: big, schedule: "* * * * * *", seconds: true, command: [cat], stdin: %q}
`
		w.apply(fmt.Sprintf(big, base64.StdEncoding.EncodeToString(noise)))
		const words = "the run exceeds Kafka's maximum message size"
		w.await("the job to be shown as set aside", func() bool { return strings.Contains(w.belfry("jobs"), "set aside") })
		var jobs []struct {
			Aside string `json:"set_aside"`
			Why   string `json:"set_aside_why"`
		}
		require.NoError(t, json.Unmarshal([]byte(w.belfry("jobs", "--output", "json")), &jobs))
		require.Len(t, jobs, 1)
		require.Equal(t, "oversized", jobs[0].Aside)
		require.Equal(t, words, jobs[0].Why)
		explained := func() bool {
			out := w.belfry("explain", "big")
			return strings.Contains(out, "undecided") && strings.Contains(out, words)
		}
		w.await("its due times to be explained", explained)
		w.apply(fmt.Sprintf(big, "small"))
		w.await("the job to run", func() bool { return strings.Contains(w.belfry("runs", "--job", "big"), "succeeded") })
		require.NotContains(t, w.belfry("jobs", "--output", "json"), "set_aside")
	})
}

// newDenyingWorld returns a world in which nobody may write to one topic of cluster-a.
func newDenyingWorld(t *testing.T, denied func(topic.Names) string) *world {
	t.Helper()
	repo.SkipOnRealKafka(t)
	var rights []kfake.ACL
	for _, kind := range []kmsg.ACLResourceType{
		kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeCluster, kmsg.ACLResourceTypeTransactionalId,
	} {
		rights = append(rights, kfake.ACL{
			Resource: kind, Pattern: kmsg.ACLResourcePatternTypeLiteral, Name: "*", Operation: kmsg.ACLOperationAll, Allow: true,
		})
	}
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SleepOutOfOrder(), kfake.EnableACLs(),
		kfake.User("PLAIN", "ANONYMOUS", "nobody", rights...))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	w := newWorld(t, c.ListenAddrs())
	w.belfry("topics", "create", "--clusters", "cluster-a")
	_, err = kadm.NewClient(w.cl).CreateACLs(t.Context(), kadm.NewACLs().Topics(denied(w.names)).
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite).Deny("User:ANONYMOUS").DenyHosts("*"))
	require.NoError(t, err)
	return w
}

// TestAClosedClusterIsSeen checks a cluster whose queue cannot be written. It
// is shown with the reason in words until the queue can be written again.
func TestAClosedClusterIsSeen(t *testing.T) {
	t.Parallel()
	w := newDenyingWorld(t, func(n topic.Names) string { return n.Runs("cluster-a") })
	w.scheduler("s1")
	w.worker("w1", "cluster-a") // without one, runs wait for it and nothing is written
	w.apply(`
jobs:
  - {name: tick, schedule: "* * * * * *", seconds: true, command: [/bin/true]}
`)
	type closed struct {
		Cluster string `json:"cluster"`
		By      string `json:"by"`
		Reason  string `json:"reason"`
		Why     string `json:"why"`
	}
	var answer struct {
		Closed []closed `json:"closed_clusters"`
	}
	w.await("the cluster to be shown as closed", func() bool {
		require.NoError(t, json.Unmarshal([]byte(w.belfry("members", "--output", "json")), &answer))
		return len(answer.Closed) > 0
	})
	require.Equal(t, []closed{{"cluster-a", "s1", "not_authorized", "Belfry is not authorized to write to the cluster's Kafka topics"}}, answer.Closed)
	w.await("the runs to be explained", func() bool { return strings.Contains(w.belfry("explain", "tick"), answer.Closed[0].Why) })
}

// TestDeadLettersThatCannotBeWritten checks that a run can still end as dead.
func TestDeadLettersThatCannotBeWritten(t *testing.T) {
	t.Parallel()
	w := newDenyingWorld(t, func(n topic.Names) string { return n.DeadOf("cluster-a") })
	w.scheduler("s1")
	w.worker("w1", "cluster-a")
	w.apply(`
jobs:
  - {name: fails, schedule: "* * * * * *", seconds: true, command: [/bin/false]}
`)
	w.await("a dead run", func() bool { return strings.Contains(w.belfry("dead", "list"), "fails") })
}

// TestNoticesThatCannotBeWritten checks that doctor names the missing right before the first notice.
func TestNoticesThatCannotBeWritten(t *testing.T) {
	t.Parallel()
	w := newDenyingWorld(t, topic.Names.Notices)
	address, targets := fmt.Sprintf("127.0.0.1:%d", site.FreePort(t)), filepath.Join(w.dir, "targets.yaml")
	require.NoError(t, os.WriteFile(filepath.Join(w.dir, "url"), []byte("http://"+address), 0o600))
	require.NoError(t, os.WriteFile(targets, []byte("{allow: [127.0.0.1], targets: {chat: {kind: slack, url_file: url}}}"), 0o600))
	w.start("server", "server", "--name", "s1", "--http", address, "--data", filepath.Join(w.dir, "server"), "--notices", targets)
	w.await("doctor to name the right", func() bool {
		doctor := exec.CommandContext(t.Context(), w.bin, "doctor", "--output", "json")
		doctor.Env = w.env()
		out, err := doctor.Output()
		return err != nil && strings.Contains(string(out), `server \"s1\" may not write to the topic of notices`)
	})
}
