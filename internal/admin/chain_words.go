package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// hiddenJob stands for the name of a job that is hidden or, for a principal with a scope, missing.
const hiddenJob = "a job that is missing or outside of your scope"

// ExplainedChain is a chain with its words, as commands and the API return it.
type ExplainedChain struct {
	Chain
	Sentence string   `json:"text,omitempty" doc:"The chain as a sentence."`
	Steps    []string `json:"advice,omitempty" doc:"What can be done about it."`
}

// Explained returns c with its Text and its Advice.
func (c *Chain) Explained(clock func(time.Time) string) *ExplainedChain {
	return &ExplainedChain{*c, c.Text(clock), c.Advice()}
}

// Text returns the chain as a sentence, such as "report waits for load, which waits for extract,
// which failed at 02:14: connection refused", or "" if it has no Blockers. clock writes the times.
func (c *Chain) Text(clock func(time.Time) string) string {
	if len(c.Blockers) == 0 {
		return ""
	}
	var steps []string
	for i := range c.Blockers {
		steps = append(steps, c.Blockers[i].step())
	}
	text, last := c.Job+" "+strings.Join(steps, ", which "), &c.Blockers[len(c.Blockers)-1]
	switch {
	case len(c.Cycle) > 0:
		return text + ": these needs form a cycle, " + strings.Join(c.Cycle, " → ")
	case c.Cut:
		return text + ", which waits for further jobs"
	case last.Job == "":
		return text
	}
	return text + ", which " + last.cause(clock)
}

// step says how b holds up its dependant.
func (b *Blocker) step() string {
	name := cmp.Or(b.Job, hiddenJob)
	switch {
	case b.Skip == run.ReasonNeedsTimeout:
		return "was skipped at its needs_timeout, waiting for " + name
	case b.Skip == run.ReasonNeedsFull:
		return "was skipped to make room for later due times, waiting for " + name
	case b.Skip == run.ReasonUpstreamSucceeded:
		return "was skipped because it needs a failure of " + name
	case b.Skip != "":
		return "was skipped because of " + name
	case len(b.Others) > 0:
		return "waits (besides " + run.JobList(b.Others) + ") for " + name
	}
	return "waits for " + name
}

// cause says what has become of the due time that b is about.
func (b *Blocker) cause(clock func(time.Time) string) string {
	because := func(why string) string { return strings.TrimSuffix(": "+why, ": ") }
	switch b.Result {
	case run.ResultFailed:
		at := b.EndedAt
		if b.Failure != nil {
			at = b.Failure.At
		}
		if at.IsZero() {
			return "failed"
		}
		return "failed at " + clock(at) + because(b.Why)
	case run.ResultPending:
		return b.progress(clock)
	case run.ResultSkipped:
		return "was skipped at " + clock(b.Due) + because(cmp.Or(b.Why, run.Words(b.Reason)))
	case run.ResultSucceeded:
		return "succeeded"
	case run.ResultExpired:
		return "succeeded so long ago that its outputs are no longer kept"
	case run.ResultNotDue:
		return "was not due" + because(run.Words(b.Reason))
	case run.ResultUnknown:
		return "has no recorded result for that time"
	case run.ResultNone:
		return "has no recorded due time that early"
	case run.ResultNoJob:
		return "does not exist"
	case run.ResultRefused:
		return "already has its maximum of dependants"
	}
	return "has not answered; its shard may have no scheduler, or it may be set aside"
}

// progress says how far an upstream run is whose end the dependant has not learned of.
func (b *Blocker) progress(clock func(time.Time) string) string {
	switch {
	case b.State == "" && b.Failure != nil && len(b.Failure.Via) > 0:
		further := *b.Failure
		further.Via = further.Via[1:]
		return further.Words("waited", clock)
	case b.Skip != "":
		return "had not ended"
	case b.State == "":
		return "has not ended"
	case !b.EndedAt.IsZero():
		return "has just ended"
	case b.State == run.StateStarted:
		return "is running"
	case b.Why != "":
		return "is " + string(b.State) + ": " + b.Why
	}
	return "is " + string(b.State)
}

// Advice returns what a user can do about the chain, as sentences with commands.
func (c *Chain) Advice() []string {
	if len(c.Blockers) == 0 {
		return nil
	}
	if len(c.Cycle) > 0 {
		return []string{"remove one of these needs from its job; until then, their runs end at needs_timeout"}
	}
	last := &c.Blockers[len(c.Blockers)-1]
	if c.Cut || last.Job == "" || last.Skip == run.ReasonUpstreamSucceeded {
		return nil
	}
	advice := last.repairs()
	if last.Result == run.ResultNotDue || last.Result == run.ResultPending && last.Skip == "" {
		return advice
	}
	// A repair releases waiting runs only. Skipped ones must run again, the most upstream one first.
	for i, blocker := range slices.Backward(c.Blockers) {
		if blocker.Skip == "" {
			continue
		}
		name, due := c.Job, c.Due
		if i > 0 {
			name, due = c.Blockers[i-1].Job, c.Blockers[i-1].Due
		}
		return append(advice, "a skipped run does not continue: "+backfillAdvice(name, due)+", and with --downstream those of its dependants")
	}
	return advice
}

// repairs returns the ways to give the due time that b is about a success.
func (b *Blocker) repairs() []string {
	backfill := backfillAdvice(b.Job, b.Due)
	mark := fmt.Sprintf("\"belfry mark-succeeded %.8s\" lets the chain continue without it", b.Run)
	switch b.Result {
	case run.ResultFailed:
		if b.Run != "" {
			return []string{fmt.Sprintf("\"belfry dead requeue %.8s\" runs %s again, and the chain continues after its success", b.Run, b.Job), mark}
		}
		return []string{backfill}
	case run.ResultSkipped:
		if b.Run != "" {
			return []string{backfill, mark}
		}
		return []string{backfill}
	case run.ResultExpired, run.ResultUnknown, run.ResultNone:
		return []string{backfill, "--ignore-needs requests a run that does not wait"}
	case run.ResultNoJob:
		return []string{"create " + b.Job + ", or remove the need"}
	case run.ResultRefused:
		return []string{"let some dependants of " + b.Job + " need a job in between"}
	case run.ResultPending, run.ResultSucceeded, run.ResultNotDue:
	}
	return nil
}

func backfillAdvice(name string, due time.Time) string {
	if due.IsZero() {
		return fmt.Sprintf("\"belfry backfill %s\" runs its due time", name)
	}
	return fmt.Sprintf("\"belfry backfill %s --from %s --to %[2]s\" runs its due time", name, due.UTC().Format(time.RFC3339Nano))
}

// NeedsText says in a few words, for lists, what a waiting run waits for or who marked it as
// succeeded. It returns "" for other runs.
func NeedsText(r *ledger.Run, clock func(time.Time) string) string {
	unmet := r.Unmet()
	switch {
	case r.Marked != nil:
		return strings.TrimSuffix("marked as succeeded by "+r.Marked.By, " by ")
	case !r.AwaitsNeeds() || len(unmet) == 0:
		return ""
	case unmet[0].Failure != nil:
		return unmet[0].Failure.Words("waits", clock)
	}
	var names []string
	for i := range unmet {
		names = append(names, cmp.Or(unmet[i].Job, hiddenJob))
	}
	return "waits for " + run.JobList(names)
}
