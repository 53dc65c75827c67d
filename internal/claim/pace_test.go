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
	d := drive(slots)
	for range 5 {
		_, effects := d.claim(make([]time.Duration, runs)...)
		for started := 0; len(effects) > 0; {
			var inputs []claim.Input
			took := time.Millisecond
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
			effects = d.after(took, inputs...)
		}
	}
	_, announced := d.claim(make([]time.Duration, runs)...)
	require.Len(t, announced, runs)
}

// driven is a worker that hears of every beat and of control at once.
type driven struct {
	*claim.State
	mono   time.Duration
	claims int
}

func drive(slots int) *driven {
	return &driven{State: claim.New(claim.Config{Cluster: "cluster-a", Slots: slots}), mono: time.Minute}
}

func (d *driven) now() claim.Now { return claim.Now{Wall: start().Add(d.mono), Mono: d.mono} }

// after lets time pass, and then takes a step.
func (d *driven) after(wait time.Duration, inputs ...claim.Input) []claim.Effect {
	d.mono += wait
	return d.Steps(append([]claim.Input{claim.BeatAcked{Sent: d.mono}, claim.ControlRead{Asked: d.mono}}, inputs...), d.now())
}

// claim claims runs that are due after these times.
func (d *driven) claim(in ...time.Duration) (keys []run.Key, effects []claim.Effect) {
	d.after(0)
	polled := make([]claim.Polled, len(in))
	for i := range polled {
		d.claims++
		polled[i].Run = run.Run{ID: run.ID(fmt.Sprint(d.claims)), Fence: 1, NotBefore: d.now().Wall.Add(in[i])}
		keys = append(keys, polled[i].Run.Key())
	}
	c := d.Decide(run.QueueRuns, polled, d.now())
	return keys, d.after(0, claim.Claimed{Queue: c.Queue, Number: c.Number})
}

func TestEnoughBriefRunsAreAnnouncedForASlowKafka(t *testing.T) {
	const slots, acknowledged, runs = 10, 500 * time.Millisecond, 50 * time.Millisecond
	d := drive(slots)
	for range 40 {
		keys, _ := d.claim(0)
		d.after(acknowledged, claim.StartingAcked{Key: keys[0]})
		d.after(runs, claim.Exited{Key: keys[0], Outcome: run.Outcome{State: run.StateSucceeded}})
	}
	_, announced := d.claim(make([]time.Duration, 500)...)
	require.InDelta(t, slots+slots*int(acknowledged/runs), len(announced), 1)
}

func TestABeatSaysWhatIsAhead(t *testing.T) {
	const soon = 900 * time.Millisecond
	d := drive(100)
	d.claim(soon, soon, soon, 5*time.Second)
	b := d.Beat(d.now())
	require.Equal(t, 5*time.Second, b.Ahead)
	require.Equal(t, 97, b.FreeSlots)
	last, _ := d.claim(9 * time.Second)
	require.Equal(t, 9*time.Second, d.Beat(d.now()).Ahead)
	d.after(0, claim.Controlled{Control: run.Control{Type: run.ControlRecall, Cluster: "cluster-a", Run: last[0].ID, Fence: 1, At: d.now().Wall}})
	require.Equal(t, 5*time.Second, d.Beat(d.now()).Ahead)
}
