//go:build synctests

package virtual

import (
	"fmt"
	"log/slog"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	membership "github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

// killWithKeeper kills a worker and sends its last heartbeat, as its keeper would.
func (w *world) killWithKeeper(name string) {
	w.t.Helper()
	w.kill(w.members[name])
	var last membership.Heartbeat
	require.NoError(w.t, w.read(w.names.Members(), func(r *kgo.Record) (err error) {
		if string(r.Key) == name {
			last, err = topic.DecodeHeartbeat(r.Value)
		}
		return err
	}))
	last.Died, last.Seq, last.At, last.Claims = true, math.MaxInt64, time.Now().UTC(), run.Claims{Announced: last.Claims.Announced}
	sender, err := heartbeat.New(heartbeat.Options{Kafka: w.kafka, Topic: w.names.Members(), Lanes: last.Lanes, Log: slog.New(slog.DiscardHandler)})
	require.NoError(w.t, err)
	defer sender.Close()
	require.True(w.t, sender.Last(last))
}

// The dead worker holds the runs of a whole lead. Those that are due must not wait behind the others.
func TestRunsOfAKilledWorkerStartElsewhereSoon(t *testing.T) {
	const jobs = 30
	for name, phase := range map[string]time.Duration{"between claims": 2700 * time.Millisecond, "during a claim": 4800 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 16, 16, func(t *testing.T, w *world) {
				w.pass(10 * time.Second)
				for i := range jobs {
					w.apply(job.Job{Name: fmt.Sprint("quick-", i), Schedule: "* * * * * *", Seconds: true, Jitter: time.Second, OnLost: job.LostRetry})
				}
				w.pass(5 * time.Second)
				w.slowCommits(200 * time.Millisecond)
				w.pass(time.Until(time.Now().Truncate(5 * time.Second).Add(5*time.Second + phase)))
				from := time.Now()
				w.killWithKeeper("worker-1")
				w.pass(15 * time.Second)
				var worst time.Duration
				for i := range jobs {
					dues := map[int64]bool{}
					for _, s := range w.startsOf(fmt.Sprint("quick-", i)) {
						if s.due.After(from) && s.due.Before(from.Add(10*time.Second)) {
							worst, dues[s.due.Unix()] = max(worst, s.at.Sub(s.due)), true
						}
					}
					require.Len(t, dues, 10)
				}
				t.Logf("at worst %s late", worst)
				require.LessOrEqual(t, worst, 3*time.Second, "two seconds, and the jitter")
			})
		})
	}
}
