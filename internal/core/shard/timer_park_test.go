package shard_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// withFailedTimers returns a shard in which n timers with 800 bytes of parameters are in a backoff of ten hours.
func withFailedTimers(t *testing.T, n int, edit func(*job.Job)) *oneHost {
	w := newOneHost(t)
	w.def.Name, w.def.Schedule, w.def.Timers, w.def.Params = "a", "", &job.Timers{}, job.Params{"text": {}}
	w.def.Retries, w.def.RetryBackoff = 1, job.Backoff{Initial: 10 * time.Hour, Factor: 1, Max: 10 * time.Hour}
	edit(&w.def)
	w.apply()
	w.takes, w.fails, w.exact = time.Second, true, true
	w.setTimers("bad", n)
	w.until(w.now.Add(time.Hour))
	require.Equal(t, n, w.started("bad", 1))
	w.fails = false
	return w
}

func (w *oneHost) setTimers(prefix string, n int) {
	in := shard.TimersRead{AsOf: w.now}
	for i := range n {
		set := run.TimerRequest{Job: "a", Type: run.TimerSet, Key: fmt.Sprint(prefix, i), At: w.now, Params: map[string]string{"text": strings.Repeat("x", 800)}}
		in.Records = append(in.Records, &timer.Record{Offset: int64(len(w.timers) + i), Request: set})
	}
	w.step(in)
}

// started counts the attempts of that number whose timers' keys have a prefix.
func (w *oneHost) started(prefix string, attempt int) (n int) {
	for _, line := range w.starts {
		if strings.Contains(line, "manual"+prefix) && strings.Contains(line, fmt.Sprint("attempt ", attempt)) {
			n++
		}
	}
	return n
}

// loaded returns what a new owner finds in the topic timer-state.
func (w *oneHost) loaded() shard.TimersLoaded {
	loaded := shard.NoTimers()
	for _, r := range w.timers {
		require.NoError(w.t, topic.RestoreTimerState(&loaded, r.key, r.value))
	}
	return loaded
}

// takeOver replaces the shard by one that has not loaded its timers yet. The state must be written.
func (w *oneHost) takeOver() {
	w.core = shard.New(shard.Config{By: "s2"}, []jobstate.JobState{jobstate.Snapshot(w.state)})
	w.step(shard.JobChanged{Name: "a", Job: new(w.def.WithDefaults()), Replayed: true}, shard.JobsLoaded{})
}

func (w *oneHost) requireRetries(n int) {
	w.until(w.now.Add(12 * time.Hour))
	require.Equal(w.t, n, w.started("bad", 2))
	require.Empty(w.t, w.loaded().Parked)
}

func TestOnlyABacklogOfTimersWaitsForTheEndsOfRuns(t *testing.T) {
	for n, queued := range map[int]bool{1: false, 1000: true} {
		w := withFailedTimers(t, 0, func(*job.Job) {})
		w.setTimers("good", n)
		require.Equal(t, queued, w.core.TimersQueued(), n)
		w.until(w.now.Add(time.Hour))
		require.Equal(t, n, w.started("good", 1))
		require.False(t, w.core.TimersQueued(), n)
	}
}

func TestTimersInBackoffStopNoOther(t *testing.T) {
	for name, c := range map[string]struct {
		keys int
		edit func(*job.Job)
	}{
		"plain":        {10_000, func(*job.Job) {}},
		"each":         {300, func(j *job.Job) { j.Each = job.EachWorker }},
		"lock":         {300, func(j *job.Job) { j.Lock, j.LockPermits = "db", 5 }},
		"needs":        {300, func(j *job.Job) { j.Schedule, j.Needs = "0 0 1 1 *", []job.Need{{Job: "up"}} }},
		"rate":         {300, func(j *job.Job) { j.Timers.Rate = "1/s" }},
		"max_parallel": {300, func(j *job.Job) { j.MaxParallel = 1 }},
	} {
		t.Run(name, func(t *testing.T) {
			if c.keys > 1000 {
				repo.Slow(t, "it makes 20,000 attempts")
			}
			w := withFailedTimers(t, c.keys, c.edit)
			w.setTimers("good", 1)
			w.until(w.now.Add(time.Second))
			require.Equal(t, 1, w.started("good", 1))
			w.until(w.now.Add(8 * time.Hour))
			require.Zero(t, w.started("bad", 2), "a retry is early")
			w.requireReplay()
			w.takeOver()
			w.step(w.loaded())
			w.requireRetries(c.keys)
		})
	}
}

func TestParkedRetriesEnd(t *testing.T) {
	const keys = 100
	cancel := func(w *oneHost, i int) {
		id := w.loaded().Parked["a"].All()[i].Run
		w.step(shard.Requested{Request: run.Request{Type: run.RequestCancel, ID: string(id), Job: "a", Run: id}})
	}
	for _, each := range []job.Each{"", job.EachWorker} {
		edit := func(j *job.Job) { j.Each = each }
		t.Run("by a cancel, also before they are loaded", func(t *testing.T) {
			w := withFailedTimers(t, keys, edit)
			cancel(w, 0)
			w.takeOver()
			cancel(w, 1)
			w.step(w.loaded())
			w.requireRetries(keys - 2)
		})
		t.Run("with their job, as dead letters", func(t *testing.T) {
			w := withFailedTimers(t, keys, edit)
			require.Equal(t, keys, w.state.UnstartedTimers())
			w.step(shard.JobChanged{Name: "a"})
			w.apply()
			w.requireRetries(0)
			require.Equal(t, keys, w.deleted)
		})
		t.Run("with a restore, which has written their letters", func(t *testing.T) {
			w := withFailedTimers(t, keys, edit)
			w.state.Timers.Doubt = w.now
			w.takeOver()
			w.step(w.loaded())
			w.requireRetries(0)
		})
	}
}

func TestKeysThatKeepFailingLeaveTurnsForOthers(t *testing.T) {
	for name, edit := range map[string]func(*job.Job){
		"rate":         func(j *job.Job) { j.Timers.Rate = "6/m" },
		"max_parallel": func(j *job.Job) { j.MaxParallel = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			w := newOneHost(t)
			w.def.Name, w.def.Schedule, w.def.Timers, w.def.Params = "a", "", &job.Timers{}, job.Params{"text": {}}
			w.def.Retries, w.def.RetryBackoff = 100, job.Backoff{Initial: time.Second, Factor: 1, Max: time.Second}
			edit(&w.def)
			w.apply()
			w.takes, w.fails, w.exact = 10*time.Second, true, true
			w.setTimers("bad", 3)
			w.until(w.now.Add(5 * time.Minute))
			w.setTimers("good", 1)
			w.until(w.now.Add(time.Minute))
			require.Equal(t, 1, w.started("good", 1))
			w.until(w.now.Add(2 * time.Hour))
			require.Equal(t, 3, w.started("bad", 101), "no retry is lost")
		})
	}
}
