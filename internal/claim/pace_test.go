package claim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/claim"
	"github.com/belfry-cron/belfry/internal/run"
)

// TestShortRunsAreAnnouncedTogether checks that a thousand short commands that
// are due at the same instant do not wait for one acknowledgement after the
// other, also if they end faster than the worker looks.
func TestShortRunsAreAnnouncedTogether(t *testing.T) {
	const runs, acknowledged = 1000, 100 * time.Millisecond
	s := claim.New(claim.Config{Cluster: "cluster-a", Slots: 64})
	due := start()
	mono := time.Minute
	now := func() claim.Now { return claim.Now{Wall: due.Add(mono - time.Minute), Mono: mono} }
	s.Steps([]claim.Input{claim.BeatAcked{Sent: mono}, claim.ControlRead{Asked: mono}}, now())
	var polled []claim.Polled
	for i := range runs {
		polled = append(polled, claim.Polled{Run: run.Run{ID: run.ID(fmt.Sprint(i)), Fence: 1, NotBefore: due}})
	}
	c := s.Decide(run.QueueRuns, polled, now())
	inputs := []claim.Input{claim.ControlRead{Asked: mono}, claim.Claimed{Queue: c.Queue, Number: c.Number}}
	acks := map[time.Duration][]claim.Input{}
	ended := 0
	for ended < runs {
		next := []claim.Input{claim.Tick{}}
		for _, e := range s.Steps(inputs, now()) {
			switch e := e.(type) {
			case claim.SendStarting:
				acks[mono+acknowledged] = append(acks[mono+acknowledged], claim.StartingAcked{Key: e.Run.Key()})
			case claim.Exec:
				next = append(next, claim.Exited{Key: e.Run.Key(), Outcome: run.Outcome{State: run.StateSucceeded}})
			case claim.SendFinished:
				ended++
			}
		}
		mono += time.Millisecond
		inputs = append(next, acks[mono]...)
	}
	require.Less(t, mono-time.Minute, 5*acknowledged)
}

// TestALateRoundDoesNotMakeCommandsLong lets the last commands of an instant wait for a busy
// process. The runs of the next instant must still be announced together.
func TestALateRoundDoesNotMakeCommandsLong(t *testing.T) {
	const slots, runs = 64, 1000
	s := claim.New(claim.Config{Cluster: "cluster-a", Slots: slots})
	mono := time.Minute
	now := func() claim.Now { return claim.Now{Wall: start().Add(mono), Mono: mono} }
	claimed := func(round int) []claim.Input {
		polled := make([]claim.Polled, runs)
		for i := range polled {
			polled[i].Run = run.Run{ID: run.ID(fmt.Sprint(round, "-", i)), Fence: 1, NotBefore: now().Wall}
		}
		s.Step(claim.BeatAcked{Sent: mono}, now())
		c := s.Decide(run.QueueRuns, polled, now())
		return []claim.Input{claim.ControlRead{Asked: mono}, claim.Claimed{Queue: c.Queue, Number: c.Number}}
	}
	for round := range 5 {
		for inputs, started := claimed(round), 0; len(inputs) > 0; {
			effects, took := s.Steps(inputs, now()), time.Millisecond
			inputs = nil
			for _, e := range effects {
				switch e := e.(type) {
				case claim.SendStarting:
					inputs, took = append(inputs, claim.StartingAcked{Key: e.Run.Key()}), 30*time.Millisecond
				case claim.Exec:
					inputs = append(inputs, claim.Exited{Key: e.Run.Key(), Outcome: run.Outcome{State: run.StateSucceeded}})
					if started++; started == runs {
						took = 40 * time.Millisecond
					}
				}
			}
			mono += took
		}
	}
	require.Len(t, s.Steps(claimed(5), now()), runs)
}
