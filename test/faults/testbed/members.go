package testbed

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// Nice gives members and their commands priority over the brokers. In production, brokers have
	// their own hosts. Here, a starting broker would use all processors for seconds.
	Nice = -10
	// WarmLimit is the longest wait before a measurement. Transactions take seconds on a Kafka that
	// was just started.
	WarmLimit = 90 * time.Second
	// OnTime is how long after its planned start a run has ended if all is well. The longest takes 2 s.
	OnTime = 4 * time.Second
	// warmSeconds is for how many seconds in a row runs must end on time before a measurement.
	warmSeconds = 3
)

// Member returns a scheduler, a worker or a server of an installation. start starts it again.
func Member(i *site.Installation, name string, start func(name string) error) *Process {
	return &Process{
		Name: name,
		Pid:  func() int { return i.Members[name].Pid() },
		Kill: func() error {
			i.Members[name].Kill()
			return nil
		},
		Terminate: func() error { return i.Members[name].Leave(time.Minute) },
		Start:     func(context.Context) error { return start(name) },
	}
}

// WarmUp waits until runs end on time, but at most WarmLimit. The installation must follow its ledger.
func WarmUp(ctx context.Context, i *site.Installation) error {
	deadline := time.Now().Add(WarmLimit)
	for onTime := 0; onTime < warmSeconds && time.Now().Before(deadline); {
		onTime++
		done := i.Progress(time.Now().Add(-OnTime))
		if done.Ended == 0 || done.Open > 0 {
			onTime = 0
		}
		if err := site.Wait(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}
