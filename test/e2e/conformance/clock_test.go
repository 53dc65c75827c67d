package conformance

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

func TestJobsWaitUntilAnOperatorAcceptsTheClock(t *testing.T) {
	conform(t, func(w *world) {
		w.apply("jobs: [{name: tick, schedule: '* * * * * *', seconds: true, command: 'echo $BELFRY_DUE >>" + w.journalPath() + "'}]")
		require.Contains(w.t, w.belfry("clock", "accept"), "no job is waiting")
		scheduler := w.scheduler("s1")
		w.await("a due time", func() bool { return len(w.events()) > 0 })
		scheduler.leave()
		w.passOver("tick", time.Now().Add(8*time.Hour))

		w.scheduler("s1")
		w.worker("w1", "cluster-a")
		var remedy string
		w.await("the status to say that the job waits", func() bool {
			for _, p := range w.status().Problems {
				if strings.HasPrefix(p.Wrong, "1 job waits") {
					remedy = p.Do
				}
			}
			return remedy != ""
		})
		printed := strings.Split(remedy, `"`)[1]
		accepted := time.Now().UTC().Format(time.RFC3339)
		require.Contains(w.t, w.belfry(strings.Fields(printed)[1:]...), "1 job will continue")
		w.await("the job to continue", func() bool {
			dues := w.commands()
			return len(dues) > 0 && dues[len(dues)-1] > accepted && len(w.status().Problems) == 0
		})
		require.Contains(w.t, w.belfry("audit"), "accepted the schedulers' time")
	})
}

// passOver changes the state of a job as a clock does that is ahead at a start, because the test cannot set the clock.
func (w *world) passOver(name string, until time.Time) {
	var last kgo.Record
	require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.kafka, w.names.State(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		if string(r.Key) == name {
			last = kgo.Record{Topic: r.Topic, Partition: r.Partition, Key: r.Key, Value: r.Value}
		}
		return nil
	}))
	st, err := topic.DecodeState(last.Value)
	require.NoError(w.t, err)
	missed := jobstate.Period{From: st.Through.Add(jobstate.Tick), To: until.UTC(), At: until.UTC(), Skipped: true, Cause: jobstate.CauseMissed}
	st.Through, st.Clock.Unstarted = missed.To, []jobstate.Period{missed}
	last.Value, err = topic.EncodeState(st)
	require.NoError(w.t, err)
	require.NoError(w.t, w.cl.ProduceSync(w.t.Context(), &last).FirstErr())
}

// statusAnswer is the part of "belfry status" that does not depend on dead letters.
type statusAnswer struct {
	Counts struct {
		Running int `json:"running"`
		Late    int `json:"late"`
	} `json:"counts"`
	Problems []struct {
		Wrong string `json:"wrong"`
		Do    string `json:"do"`
	} `json:"problems"`
	Drained []struct {
		Worker string `json:"worker"`
	} `json:"drained"`
}

func (w *world) status() (status statusAnswer) {
	cmd := exec.CommandContext(w.t.Context(), w.bin, "status", "-o", "json")
	cmd.Env = w.env()
	out, _ := cmd.Output() // the exit code is the level
	require.NoError(w.t, json.Unmarshal(out, &status))
	return status
}
