package death

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

func TestLastHeartbeatSaysOnlyWhatIsTrue(t *testing.T) {
	var registered []byte
	f := LastHeartbeat{
		register: func(message []byte) { registered = message },
		message:  &heartbeat.LastHeartbeat{Heartbeat: member.Heartbeat{ID: "w1", Role: member.RoleWorker, Died: true}},
	}
	kept, said := run.Key{ID: "kept", Fence: 1}, run.Claims{Announced: []run.Row{{3, 5}}}
	f.Withhold(kept)
	f.Announce(said)
	var sent []byte
	send := func(last []byte) error { sent = last; return nil }
	require.NoError(t, handleDeath(nil, registered, send))
	require.Empty(t, sent, "a command may live on")

	f.Settle(kept)
	require.NoError(t, handleDeath(nil, registered, send))
	var message heartbeat.LastHeartbeat
	require.NoError(t, topic.Unmarshal(sent, &message))
	record, err := topic.EncodeHeartbeat(message.Heartbeat)
	require.NoError(t, err)
	read, err := topic.DecodeHeartbeat(record)
	require.NoError(t, err)
	require.Equal(t, said.Announced, read.Claims.Announced)
}

func TestCleanupComesBeforeLastHeartbeat(t *testing.T) {
	t.Parallel()
	last := &heartbeat.LastHeartbeat{Heartbeat: member.Heartbeat{ID: "w1", Role: member.RoleWorker, Died: true}}
	for name, c := range map[string]struct {
		message *heartbeat.LastHeartbeat
		fails   error
		want    []string
	}{
		"cleaned up":          {message: last, want: []string{"cleanup socket", "heartbeat", "cleanup socket"}},
		"no heartbeat wanted": {want: []string{"cleanup socket", "cleanup socket"}},
		"runs may go on":      {message: last, fails: errors.New("no engine"), want: []string{"cleanup socket"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var registered []byte
			f := LastHeartbeat{
				register: func(message []byte) { registered = message },
				message:  c.message, cleanups: map[job.Kind][]byte{job.KindContainer: []byte("socket")},
			}
			f.update()
			var done []string
			drivers := executor.Drivers{job.KindContainer: {Cleanup: func(_ context.Context, argument []byte) error {
				done = append(done, "cleanup "+string(argument))
				return c.fails
			}}}
			err := handleDeath(drivers, registered, func([]byte) error { done = append(done, "heartbeat"); return nil })
			require.ErrorIs(t, err, c.fails)
			require.Equal(t, c.want, done)
		})
	}
}
