package worker

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/beater"
	"github.com/belfry-cron/belfry/internal/member"
	"github.com/belfry-cron/belfry/internal/run"
	"github.com/belfry-cron/belfry/internal/topic"
)

func TestTheFarewellSaysOnlyWhatIsTrue(t *testing.T) {
	var told []byte
	f := farewell{
		bequeath: func(will []byte) { told = will },
		will:     &beater.Farewell{Beat: member.Beat{ID: "w1", Role: member.RoleWorker, Died: true}},
	}
	kept, said := run.Key{ID: "kept", Fence: 1}, run.Claims{Announced: []run.Row{{3, 5}}}
	f.withhold(kept)
	f.announce(said)
	require.Empty(t, told, "a command may live on")

	f.settle(kept)
	var will beater.Farewell
	require.NoError(t, topic.Unmarshal(told, &will))
	record, err := topic.EncodeBeat(will.Beat)
	require.NoError(t, err)
	read, err := topic.DecodeBeat(record)
	require.NoError(t, err)
	require.Equal(t, said.Announced, read.Claims.Announced)
}
