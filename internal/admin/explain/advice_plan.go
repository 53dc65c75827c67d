package explain

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

// Planner makes the dry runs by which advice is checked.
type Planner interface {
	StartChain(ctx context.Context, o chains.Options) (chains.Plan, error)
}

// planWithin is how long a server waits for the planner. That reads Kafka, without which the history must still be shown.
const planWithin = 2 * time.Second

// BoundedPlanner returns a planner that gives up after two seconds, or nil if p is nil. A server uses it,
// because planning reads Kafka, and a run's page must still be shown while Kafka is down.
func BoundedPlanner(p Planner) Planner {
	if p == nil {
		return nil
	}
	return boundedPlanner{p}
}

type boundedPlanner struct{ planner Planner }

// StartChain passes the dry run on, with a time limit.
func (b boundedPlanner) StartChain(ctx context.Context, o chains.Options) (chains.Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, planWithin)
	defer cancel()
	return b.planner.StartChain(ctx, o)
}

// advise returns the advice to start the run, backfill or repair s. It
// consists of that command in quotes, and of what it does.
func advise(s chain.Spec, does string) advice.Advice { return advice.Format(`"%s" %s`, s, does) }

// runSpec returns the request that runs the pipeline again from its first jobs, with all jobs
// downstream. That is the remedy if the cause b has no due time to repeat.
func (c *Chain) runSpec(b *Blocker) chain.Spec {
	s := chain.Spec{Kind: chain.Run, Jobs: c.facts.origins, Downstream: true}
	if len(s.Jobs) == 0 {
		s.Jobs = []string{b.Job}
	}
	return s
}

// backfillSpec returns a backfill of the job that causes the wait, and in words what that achieves,
// such as recreating its outputs. The words are "" if a repair is enough.
func (c *Chain) backfillSpec(b *Blocker) (s chain.Spec, does string) {
	f := &c.facts
	s = chain.Spec{Kind: chain.Backfill, Jobs: f.sources, From: f.period.From.UTC(), To: f.period.To.UTC(), OnlyMissed: true}
	switch {
	case len(f.lacking) > 0, b.Result == run.ResultExpired && b.Repeat == nil:
		s.Jobs, s.From, s.OnlyMissed = []string{b.Job}, s.To, false
		does = "runs the job again to recreate its outputs"
	case b.Repeat != nil:
	case b.Result == run.ResultUnknown:
		s.IncludeUnknown = true
		does = "runs the due times without a known result, which may have run before"
	case b.Result == run.ResultNone:
		does = "runs the missing due time"
	}
	return s, does
}

// repairSpec returns the repair that frees the held run. It names the job that failed. Otherwise it names the one that is
// held up, because a repair only runs a skipped or discarded due time for the sake of a dependant.
func (c *Chain) repairSpec(b *Blocker) chain.Spec {
	name := b.Job
	if b.Result != run.ResultFailed || c.facts.settled {
		name, _ = c.dependant(len(c.Blockers) - 1)
	}
	since := instant.Earliest(c.facts.period.From, c.Due) // a stand-in is due later
	if f := &c.facts; f.fork != "" {                      // a repair of a blocked job begins with all that it waits for
		name, since = f.fork, instant.Sooner(since, f.forkSince)
	}
	return chain.Spec{Kind: chain.Repair, Jobs: []string{name}, From: since}
}

// askPlanner tests the first remedy with a dry run, so that the user is not given a command that is refused or runs nothing.
// In that case the planner's reasons replace the remedy. For a caller who may not plan, it stays.
func (c *Chain) askPlanner(ctx context.Context, planner Planner) {
	cause := &c.Blockers[len(c.Blockers)-1]
	remedies := c.remedies(cause)
	if c.Repeat != nil || len(remedies) == 0 {
		return
	}
	s, isChain := firstAction(remedies[0]).(chain.Spec)
	if !isChain {
		return
	}
	o := chains.Options{Kind: s.Kind, Jobs: s.Jobs}
	o.BackfillOptions = chains.BackfillOptions{From: s.From, To: s.To, OnlyMissed: s.OnlyMissed, IncludeUnknown: s.IncludeUnknown, DryRun: true}
	o.Downstream = s.Downstream
	switch plan, err := planner.StartChain(ctx, o); {
	case errors.As(err, new(*change.InvalidError)):
		c.facts.objection = advice.Format("a %s of %s would be refused: %v", s.Kind, strings.Join(s.Jobs, ", "), err)
	case err == nil && len(plan.Parts) == 0 && len(plan.Warnings) > 0:
		c.facts.objection = advice.Advice{Text: strings.Join(plan.Warnings, "; ")}
		for _, warning := range plan.Warnings {
			c.facts.objection.Actions = append(c.facts.objection.Actions, plan.Actions[warning]...)
		}
	}
}

// firstAction returns the first command that a piece of advice suggests, or nil if it has none.
func firstAction(a advice.Advice) advice.Action {
	if len(a.Actions) == 0 {
		return nil
	}
	return a.Actions[0]
}
