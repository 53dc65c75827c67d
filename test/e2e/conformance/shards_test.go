package conformance

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
)

// TestShardsChangeUnderLoad follows the manual from 8 to 12 shards, while each of 24 jobs is due every second.
func TestShardsChangeUnderLoad(t *testing.T) {
	const jobs = 24
	conform(t, func(old *world) {
		old.scheduler("s")
		old.worker("w", "cluster-a")
		old.apply(old.ticking(jobs, "") + "  - {name: resting, command: 'true'}\n")
		first := time.Now().Truncate(time.Second).Add(time.Second)
		old.belfry("pause", "resting")
		old.belfry("run", "resting", "--at", first.Add(24*time.Hour).Format(time.RFC3339))

		w := new(*old)
		w.names.Prefix += "new."
		w.belfry("topics", "create", "--shards", "12")
		w.belfry("passive", "on")
		w.start("s", "scheduler", "--name", "s")
		w.worker("w", "cluster-a")
		old.await("runs on the old shards", func() bool { return old.count("start", "tick-0") >= 3 })
		w.t.Log(w.belfry("move", "--from-prefix", old.names.Prefix))

		last := time.Now().Truncate(time.Second).Add(3 * time.Second)
		w.requireTicks(jobs, time.Now(), last)
		starts := map[string]int{}
		w.await("every due time to start", func() bool {
			clear(starts)
			for _, l := range w.journal() {
				if l.word == "start" && !l.due.Before(first) && !l.due.After(last) {
					starts[fmt.Sprint(l.job, " ", l.due)]++
				}
			}
			return len(starts) == jobs*int(last.Sub(first)/time.Second+1)
		})
		for due, n := range starts {
			require.Equal(w.t, 1, n, "starts of %s", due)
		}
		w.t.Logf("%d due times started once", len(starts))
		require.Equal(w.t, 12, w.owned("s"))
		require.Regexp(w.t, `(?s)paused.*1 pending`, w.belfry("show", "resting"))
	})
}

// TestRetiringACluster follows the manual: the jobs leave, the worker stops, and the cluster's topics are deleted.
func TestRetiringACluster(t *testing.T) {
	conform(t, func(w *world) {
		w.scheduler("s")
		w.worker("stays", "cluster-a")
		leaves := w.worker("leaves", "retired")
		w.apply("clusters: [retired]\n" + w.ticking(1, "cluster: retired"))
		first := time.Now()
		w.await("a run", func() bool { return w.count("end", "tick-0") > 0 })
		w.apply(w.ticking(1, ""))
		w.await("the last run of the cluster", func() bool {
			return w.belfry("runs", "--cluster", "retired", "--state", "unfinished", "-o", "json") == "[]\n"
		})
		leaves.leave()
		for _, kind := range []string{"runs", "retries", "output", "dead"} {
			_, err := kadm.NewClient(w.cl).DeleteTopic(w.t.Context(), w.names.Prefix+kind+".retired")
			require.NoError(w.t, err)
		}
		w.requireOnce("tick-0", first, time.Now().Add(5*time.Second))
		require.Contains(w.t, w.belfry("status"), "The job is fine")
		require.NotContains(w.t, w.belfry("topics", "list"), "retired")
	})
}
