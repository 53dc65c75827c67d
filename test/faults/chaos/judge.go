package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

const (
	// undecided is how long before now the judged time ends: a take-over may be under way.
	undecided = 15 * time.Second
	// decidedAhead is more than any lead.
	decidedAhead = time.Minute
)

// judgeOutside judges the latest due times of somebody's installation, while it works.
func judgeOutside(ctx context.Context, args []string) error {
	if len(args) != 1 || duration(args[0]) <= 0 {
		return errors.New("say how far to look back: judge 1h")
	}
	o, names, err := outside()
	if err != nil {
		return err
	}
	until := testbed.Now().Add(-undecided)
	from := until.Add(-duration(args[0]))
	e, err := site.Collect(func(name string, each func(*kgo.Record) error) error {
		return site.Read(ctx, o)(name, func(r *kgo.Record) error {
			if name == names.Events() && r.Timestamp.Before(from.Add(-decidedAhead)) {
				return nil
			}
			return each(r)
		})
	}, names, nil)
	if err != nil {
		return err
	}
	e.From, e.Until = from, until
	r, err := judgeLedger(e)
	if err != nil {
		return err
	}
	for _, v := range r.Violations {
		fmt.Println(v)
	}
	lost, doubled, _ := site.Count(r)
	fmt.Printf("of %d due times %d lost, %d doubled\n", r.Dues, lost, doubled)
	switch {
	case len(r.Violations) > 0:
		return errBroken
	case r.Dues == 0:
		return errors.New("nothing was due in that time")
	}
	return nil
}

// judgeLedger finds due times that are missing in the ledger, and attempts that were dispatched
// or started twice. Other people's commands write no journal, so the reports of workers stand in
// for it, and the rules that compare the two do not apply.
func judgeLedger(e check.Evidence) (check.Report, error) {
	e.Events = slices.DeleteFunc(e.Events, func(ev run.Event) bool { return !ev.Due.After(e.From) && !ev.Through.After(e.From) })
	reported := map[run.Key]bool{} // a worker may repeat a report
	for _, ev := range e.Events {
		if ev.Type == run.EventFinished && ev.Outcome != nil && !ev.Outcome.StartedAt.IsZero() && !reported[ev.Key()] {
			reported[ev.Key()] = true
			e.Lines = append(e.Lines, check.Line{
				Word: check.WordStart, Job: ev.Job, Run: ev.Run, Attempt: ev.Attempt, Fence: ev.Fence, Host: ev.By, At: ev.Outcome.StartedAt,
			})
		}
	}
	r, err := check.Judge(e)
	r.Violations = slices.DeleteFunc(r.Violations, func(v check.Violation) bool {
		return v.Rule != check.RuleLostDue && !site.Doubled(v)
	})
	return r, err
}
