package recovery_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/recovery"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

func sendLetter(t *testing.T, to *scan.Topics, d run.DeadLetter) {
	t.Helper()
	value, err := topic.EncodeDeadLetter(d)
	require.NoError(t, err)
	send(t, to, to.Names.Dead(), string(value))
}

func discardLetter(t *testing.T, on *scan.Topics, reason string) {
	t.Helper()
	page, err := direct.NewReader(on).DeadLetters(t.Context(), dead.Filter{Reason: reason})
	require.NoError(t, err)
	require.Len(t, page.Letters, 1)
	_, err = writerOn(on).SettleDead(t.Context(), page.Letters, dead.SettleOptions{Discard: true})
	require.NoError(t, err)
}

func requireOpenLetters(t *testing.T, on *scan.Topics, want ...string) {
	t.Helper()
	page, err := direct.NewReader(on).DeadLetters(t.Context(), dead.Filter{Waiting: true})
	require.NoError(t, err)
	var reasons []string
	for _, l := range page.Letters {
		reasons = append(reasons, l.Reason)
	}
	require.ElementsMatch(t, want, reasons)
}

func TestLettersWithoutARunSurviveAMoveAndBack(t *testing.T) {
	repo.Slow(t, "it waits for schedulers, or copies between brokers several times")
	t.Parallel()
	_, east := newKafka(t)
	_, west := newKafka(t)
	putJob(t, east)
	at := time.Now().UTC()
	sendLetter(t, east, run.DeadLetter{At: at, Reason: "first hook"})
	sendLetter(t, east, run.DeadLetter{At: at, Reason: "second hook"})
	sendLetter(t, east, run.DeadLetter{At: at, Reason: "east's timer", Topic: east.Names.Timers(), Offset: 3})
	discardLetter(t, east, "second hook")
	send(t, west, west.Names.Dead(), "shifts the offsets")

	_, err := recovery.MoveKafka(t.Context(), east, west, time.Minute, nil)
	require.NoError(t, err)
	sendLetter(t, west, run.DeadLetter{At: at.Add(time.Second), Reason: "west's timer", Topic: west.Names.Timers(), Offset: 3})
	requireOpenLetters(t, west, "first hook", "east's timer", "west's timer")

	discardLetter(t, west, "first hook")
	discardLetter(t, west, "east's timer")
	_, err = recovery.MoveKafka(t.Context(), west, east, time.Minute, nil)
	require.NoError(t, err)
	requireOpenLetters(t, east, "west's timer")
}

func TestRecoverReopensNoLetter(t *testing.T) {
	repo.Slow(t, "it waits for schedulers, or copies between brokers several times")
	t.Parallel()
	_, east := newKafka(t)
	_, mirror := newKafka(t)
	_, west := newKafka(t)
	at := time.Now().UTC()
	earlier := at.Add(-time.Second)
	send(t, east, east.Names.Dead(), "not copied, like the marker of a transaction")
	sendLetter(t, east, run.DeadLetter{At: earlier, Reason: "closed by 0.5"})
	sendLetter(t, east, run.DeadLetter{At: at, Reason: "discard", Topic: east.Names.Dead(), Offset: 1, Closes: &run.Closing{Written: earlier}})
	for i := range 3 {
		sendLetter(t, east, run.DeadLetter{At: at, Reason: fmt.Sprint("hook ", i)})
	}
	discardLetter(t, east, "hook 1")
	putJob(t, mirror)
	for _, value := range valuesIn(t, east, east.Names.Dead())[1:] {
		send(t, mirror, mirror.Names.Dead(), value)
	}
	_, err := recovery.Recover(t.Context(), mirror, west)
	require.NoError(t, err)
	requireOpenLetters(t, west, "hook 0", "hook 2")
}
