package topic_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestPeekAgreesWithDecode(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := func(name string) string {
			return rapid.SampledFrom([]string{"", "a", "etl/a", `a"b`, `a\`, "ä", `","due":"`}).Draw(t, name)
		}
		e := run.Event{
			Type: rapid.SampledFrom([]run.EventType{run.EventEnqueued, run.EventFinished}).Draw(t, "type"),
			Job:  "j" + text("job"), Run: run.ID(text("run")), Cluster: text("cluster"), By: text("by"),
			Due:     rapid.SampledFrom([]time.Time{{}, time.Unix(1e9, 5).UTC()}).Draw(t, "due"),
			Attempt: rapid.IntRange(0, 2).Draw(t, "attempt"), Fence: rapid.Int64Range(0, 2).Draw(t, "fence"),
		}
		value, err := topic.EncodeEvent(e)
		require.NoError(t, err)
		spelling := rapid.SampledFrom([][2]string{{"", ""}, {"/", `\/`}, {"ä", `\u00e4`}, {`"fence":`, `"fence": `}, {`"due":"2`, `"due" :"2`}}).Draw(t, "spelling")
		value = []byte(strings.ReplaceAll(string(value), spelling[0], spelling[1]))
		if _, err := topic.DecodeEvent(value); err != nil {
			t.Skip("the event is out of bounds")
		}

		head, err := topic.PeekEvent(value)
		require.NoError(t, err)
		require.True(t, head.Is(e.Type))
		require.Equal(t, []any{e.Job, e.Run, e.Due, e.Fence}, []any{string(head.Job), run.ID(head.Run), head.Due, head.Fence})
		require.True(t, topic.MayContain(value, e.By))
	})
}

// If the order of an event's fields changed, every peek would silently decode.
func TestPeekDoesNotDecodeOwnEvents(t *testing.T) {
	value, err := topic.EncodeEvent(run.Event{Type: run.EventClaimed, Job: "a", Run: "b", Cluster: "c", Due: time.Unix(1e9, 0).UTC(), Attempt: 1, Fence: 7})
	require.NoError(t, err)
	head, err := topic.PeekEvent(value[:len(value)-1])
	require.NoError(t, err)
	require.EqualValues(t, 7, head.Fence)
	require.False(t, topic.MayContain(value, "worker-1"))
}
