package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/kafka"
)

type passiveCmd struct {
	connection
	Mark string `arg:"" optional:"" enum:"on,off,show" default:"show" help:"on, off or show."`
}

func (passiveCmd) Help() string {
	return "Use this if you have a second Kafka for emergencies. Schedulers on a passive Kafka wait; working ones end within seconds. " +
		"Runs that workers already have still start, up to one lead (35 s) later. " +
		"Each Kafka has its own mark, and nothing checks that only one of them is active. " +
		"The mark carries no state over; \"belfry move\" and \"belfry recover\" do.\n\n" +
		"Examples:\n\n    belfry passive on\n    belfry passive off"
}

// Run sets or shows the mark.
func (c *passiveCmd) Run(ctx context.Context, s *session) error {
	k, err := c.dial(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	passive := c.Mark == "on"
	switch c.Mark {
	case "on":
		if err = k.admin.SetPassive(ctx, true); err == nil {
			defer noteWhatStays(ctx, s, k)
		}
	case "off":
		err = app.Activate(ctx, &k.Topics, s.warn)
	default:
		passive, err = k.admin.Passive(ctx)
	}
	if err != nil {
		return err
	}
	if passive {
		s.printf("passive: no scheduler works on this Kafka\n")
	} else {
		s.printf("active: schedulers work on this Kafka\n")
	}
	return nil
}

// noteWhatStays warns of the state that applying the job files on another Kafka would lose.
func noteWhatStays(ctx context.Context, s *session, k *connected) {
	var states query.States
	_, err := k.admin.Shards(ctx)
	if err == nil {
		states, err = k.States(ctx, "")
	}
	if errors.Is(err, kafka.ErrNoTopics) || err == nil && len(states.Jobs) == 0 {
		return
	}
	var paused, timers, runs int
	for _, st := range states.Jobs {
		if timers, runs = timers+st.Timers.Count(), runs+len(admin.Unfinished(&st)); st.Paused {
			paused++
		}
	}
	what := "pauses, timers, locks, unfinished runs"
	if err == nil {
		what = strings.Join([]string{counted(paused, "pause"), counted(timers, "pending timer"), counted(len(states.Locks), "held lock"), counted(runs, "unfinished run")}, ", ")
	}
	s.note(`%s and the ledger stay on this Kafka; "belfry move --from-brokers" takes them to another`, what)
}
