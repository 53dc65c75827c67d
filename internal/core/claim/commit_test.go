package claim_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// announcedMessage returns a worker that has sent the `starting` of a message that is due.
func announcedMessage(t *testing.T) (*player, run.Run) {
	p := &player{t: t, lanes: 1, state: claim.New(claim.Config{Slots: 1, Executors: map[job.Kind]run.Capabilities{job.KindKafka: {}}})}
	p.heartbeat(0)
	r := run.Run{ID: "a", Fence: 1, Attempt: 1, NotBefore: start(), StagedAt: start(), Action: job.Action{Kafka: &job.Message{Topic: "ticks"}}}
	c := p.state.Decide(run.QueueRuns, []claim.Polled{{Run: r}}, p.now())
	p.hear()
	require.Equal(t, []claim.Effect{claim.SendStarting{Run: r}}, p.state.Step(claim.Claimed{Queue: c.Queue, Number: c.Number}, p.now()))
	return p, r
}

func TestMayCommit(t *testing.T) {
	const gap = claim.HeartbeatStale + time.Millisecond
	for name, c := range map[string]struct {
		happens func(*player, run.Run)
		may     bool
	}{
		"in touch":         {func(p *player, _ run.Run) { p.mono = claim.HeartbeatStale }, true},
		"draining":         {func(p *player, _ run.Run) { p.step(claim.Drain{}) }, true},
		"frozen":           {func(p *player, _ run.Run) { p.mono = gap }, false},
		"in touch again":   {func(p *player, _ run.Run) { p.mono = gap; p.heartbeat(gap) }, false},
		"its name is lost": {func(p *player, _ run.Run) { p.step(claim.Replaced{}) }, false},
		"recalled during a pause": {func(p *player, r run.Run) {
			p.step(claim.Controlled{Control: run.Control{Type: run.ControlRecall, At: start(), Run: r.ID, Fence: r.Fence}})
		}, false},
		"control cannot be read yet": {func(p *player, _ run.Run) { p.deaf, p.mono = true, time.Millisecond }, false},
		"cancelled": {func(p *player, r run.Run) {
			p.step(claim.Controlled{Control: run.Control{Type: run.ControlCancel, At: start(), Run: r.ID, Fence: r.Fence}})
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			p, r := announcedMessage(t)
			p.step(claim.StartingAcked{Key: r.Key()})
			c.happens(p, r)
			p.step(claim.Written{Key: r.Key()})
			require.Equal(t, c.may, p.state.MayCommit(r.Key(), p.now()) == claim.Commit)
		})
	}
}

func TestMessageWaitsForItsStartingAndEndsWithoutReport(t *testing.T) {
	p, r := announcedMessage(t)
	p.mono = time.Second
	b := p.state.Heartbeat(p.now())
	require.NotEmpty(t, b.Claims.Announced)
	p.state.Step(claim.HeartbeatAcked{Number: b.Number, Sent: p.mono}, p.now())
	require.Empty(t, p.state.Step(claim.ControlRead{Asked: p.mono}, p.now()), "a command would start now")

	started := p.state.Step(claim.StartingAcked{Key: r.Key()}, p.now())
	require.Len(t, started, 1)
	require.IsType(t, claim.Exec{}, started[0])

	require.Empty(t, p.state.Step(claim.Committed{Key: r.Key()}, p.now()))
	b = p.state.Heartbeat(p.now())
	require.Zero(t, b.Runs)
	require.Equal(t, 1, b.Slots.Free)
}
