package admin_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestDeadRunsAreFoundByTheirLastAttempt(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	ids := map[run.State]run.ID{}
	for i, ending := range []run.State{run.StateTimedOut, run.StateLost, run.StateFailed} {
		r := b.scheduled("a", 29-i)
		b.events(r, run.Event{Type: run.EventEnqueued, Trigger: run.TriggerSchedule},
			run.Event{Type: run.EventFinished, By: "w1", Outcome: &run.Outcome{State: ending}}, run.Event{Type: run.EventEnded, State: run.StateDead})
		ids[ending] = r.ID
	}
	for _, wanted := range []run.State{run.StateTimedOut, run.StateLost} {
		listed := map[string]string{"readers": b.json(answer(b, func(r admin.Reader) (runs.List, error) {
			return r.Runs(t.Context(), runs.Filter{States: []run.State{wanted}})
		}))}
		for _, path := range statePaths() {
			_, listed[path] = b.send(http.MethodGet, path+string(wanted), "")
		}
		for where, text := range listed {
			for ending, id := range ids {
				require.Equal(t, ending == wanted, strings.Contains(text, string(id)), "a %s run in %s%s", ending, where, wanted)
			}
		}
	}
}

func TestWaitingRunsAreFoundHoweverOld(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("a", "east"))
	r := b.scheduled("a", 3*24*60)
	b.events(r, run.Event{Type: run.EventDeferred, Trigger: run.TriggerSchedule, Reason: run.ReasonOverlap})
	value, err := topic.EncodeState(jobstate.JobState{Job: "a", Deferred: []jobstate.Deferred{{ID: r.ID, Due: r.Due, Trigger: run.TriggerSchedule}}})
	b.put(b.kafka.Topics.Names.State(), "a", value, err)
	for _, word := range []string{"waiting", "unstarted", "unfinished"} {
		states, err := runs.ParseStates(word)
		require.NoError(t, err)
		list := answer(b, func(r admin.Reader) (runs.List, error) {
			return r.Runs(t.Context(), runs.Filter{States: states, Since: b.ago(60)})
		})
		require.Len(t, list.Runs, 1, word)
	}
}
