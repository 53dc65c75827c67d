package status

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestHeartbeatsListLateStartsThatWereNotGivenBack(t *testing.T) {
	var l LateStarts
	now := time.Now()
	note := func(id run.ID, reason string) { l.Note(&run.Event{Job: "a", Run: id, Fence: 1, Reason: reason}, now) }
	note("returned", "starting by w")
	note("finished", "starting by w")
	note("returned", "returned by w")
	note("finished", "finished by w")
	note("only finished", "finished by w")
	require.Equal(t, []member.LateStart{{Job: "a", Run: "finished"}}, l.Listed(now))
	require.Empty(t, l.Listed(now.Add(listLateFor)))

	for _, id := range []run.ID{"1", "2", "3", "4", "5"} {
		note(id, "starting by w")
	}
	require.Len(t, l.Listed(now), member.MaxLateStarts)
}
