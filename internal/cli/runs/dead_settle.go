package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/explain"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

type deadRequeueCmd struct {
	deadRuns
	Again bool   `help:"Requeue the runs with these IDs even if they were already requeued or discarded, or their timers have since been changed." xor:"again"`
	To    string `placeholder:"JOB" help:"Give the failed runs of a deleted job, and refused or deleted timers, to this job, for example after a rename." xor:"again"`

	ResendTimers bool `help:"Also recreate the jobs' timers that could not be set or were deleted with the job. --to and --timer-key imply this."`
	IgnoreNeeds  bool `help:"Do not wait for the jobs that it depends on. The values that they usually pass to it (outputs) are not set."`
}

func (deadRequeueCmd) Help() string {
	return "Starts a new run for the same scheduled time, with the same parameters and all its retries. It uses the job's current definition, unless the failed run was a replay of an older one.\n\n" +
		"A run that was started with --env gets the same variables again. Such a run can only be requeued by an editor, and only for 7 days.\n\n" +
		"To recreate a timer that was refused or deleted with its job, pass its ID from \"belfry dead list\", or name its job and add --resend-timers. Patterns do not select such timers.\n\n" +
		"Each dead run is requeued once, even if several people ask. " +
		"If the scheduler skips the new run, for example because the job has its maximum of unfinished runs, " +
		"the dead letter stays open and the exit code is 1; repeat the command later. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry dead requeue 3f2a9c1e\n    belfry dead requeue backup\n    belfry dead requeue --label team=data --dry-run"
}

// Run requeues dead runs and prints what their shards decided.
func (c *deadRequeueCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	c.selector = dead.Selector{Requeue: true, ResendTimers: c.ResendTimers || c.To != "" || c.TimerKey != ""}
	requests, err := c.choose(ctx, s, k.Reader, "requeue")
	if err != nil {
		return err
	}
	for _, r := range requests {
		if !c.Again && !r.Letter.Open() {
			return &dead.SettledError{Letter: r.Letter}
		}
	}
	if c.DryRun {
		if err := explain.AddHostsLeft(ctx, k.Reader, requests); err != nil {
			return err
		}
		accepted := warnOfRefusals(ctx, k.Writer, "requeue", requests, c.send)
		return c.list(s, "requeue", requests, accepted)
	}
	began := time.Now()
	s.Progress.Say("sending requests")
	if err := c.send(ctx, k.Writer, requests); err != nil {
		return err
	}
	err = awaitDecisions(ctx, s, k.Reader, requests, began, func(*ledger.Run) bool { return true })
	count := map[string]int{}
	err = cmp.Or(err, c.print(s, requests, func(r *dead.Request) (result, text string) {
		result, text = requeueResult(r)
		count[result]++
		return result, text
	}))
	if err != nil || count["skipped"]+count["refused"] == 0 {
		return err
	}
	advice := ". Repeat the command later"
	if count["skipped"] == 0 {
		advice = ". To remove them, use \"belfry dead discard\""
	}
	return fmt.Errorf("%d of %s not requeued; \"belfry dead list\" still shows them%s", count["skipped"]+count["refused"], cmdutil.Counted(len(requests), "dead run"), advice)
}

func (c *deadRequeueCmd) send(ctx context.Context, to admin.Writer, all []dead.Request) error {
	if c.Again {
		o := requests.RerunOptions{IgnoreNeeds: c.IgnoreNeeds, SendOptions: requests.SendOptions{DryRun: c.DryRun}}
		if err := dead.RequeueAgain(ctx, to, all, o); err != nil {
			return err
		}
	}
	return dead.SendRequests(ctx, to, all, dead.SettleOptions{IgnoreNeeds: c.IgnoreNeeds, To: c.To, DryRun: c.DryRun})
}

// requeueResult returns what became of a requeue, as the word of the JSON output and as a sentence.
func requeueResult(r *dead.Request) (result, text string) {
	o := outcome.Requeue(r)
	switch {
	case o.Result == outcome.Done:
		return "requeued", o.Text
	case o.Result == outcome.Requested:
		return "requested", o.Text
	case r.Err == nil:
		return "skipped", o.Text
	}
	return "refused", o.Text
}

// discardResult is like requeueResult for a discard.
func discardResult(r *dead.Request) (result, text string) {
	o := outcome.Discard(r)
	switch {
	case o.Result == outcome.Done, r.Letter.Discarded:
		return "discarded", o.Text
	case o.Result == outcome.Requested:
		return "requested", o.Text
	case o.Result == outcome.NothingToDo:
		return "unchanged", o.Text
	}
	return "refused", o.Text
}

type deadDiscardCmd struct{ deadRuns }

func (deadDiscardCmd) Help() string {
	return "The run stays in the history, marked as discarded, but \"belfry dead list\" no longer shows it. " + cmdutil.BulkHelp + "\n\n" +
		"Examples:\n\n    belfry dead discard 3f2a9c1e\n    belfry dead discard backup\n    belfry dead discard 'reports/*'"
}

// Run discards dead runs.
func (c *deadDiscardCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	requests, err := c.choose(ctx, s, k.Reader, "discard")
	if err != nil {
		return err
	}
	if c.DryRun {
		accepted := warnOfRefusals(ctx, k.Writer, "discard", requests, c.send)
		return c.list(s, "discard", requests, accepted)
	}
	began := time.Now()
	s.Progress.Say("sending requests")
	if err := c.send(ctx, k.Writer, requests); err != nil {
		return err
	}
	requests = withoutDenied(s, requests)
	if len(requests) == 0 {
		return cmdutil.NotFound("no dead run is selected, so nothing was done")
	}
	err = awaitDecisions(ctx, s, k.Reader, requests, began, func(r *ledger.Run) bool { return !r.DiscardedAt.IsZero() })
	if slices.ContainsFunc(requests, func(r dead.Request) bool { return r.Err != nil }) {
		err = cmp.Or(err, errors.New("some dead runs are not discarded"))
	}
	return cmp.Or(err, c.print(s, requests, discardResult))
}

func (c *deadDiscardCmd) send(ctx context.Context, to admin.Writer, requests []dead.Request) error {
	return dead.SendRequests(ctx, to, requests, dead.SettleOptions{Discard: true, DryRun: c.DryRun})
}

// warnOfRefusals calls send in a dry run. Programs rely on the exit code of that, so a refusal becomes a
// warning of its request. The first request gets one that all share, such as a missing role.
func warnOfRefusals(ctx context.Context, to admin.Writer, verb string, requests []dead.Request, send func(context.Context, admin.Writer, []dead.Request) error) (accepted int) {
	checked := slices.Clone(requests) // the list must not show receipts for runs that will not exist
	err := send(ctx, to, checked)
	if err != nil && !errors.Is(err, change.ErrWouldSend) {
		requests[0].Warnings = []string{fmt.Sprintf("warning: could not %s %s: %v", verb, cmdutil.Counted(len(requests), "dead run"), cmdutil.Explain(err))}
		return 0
	}
	for i := range checked {
		if r := &checked[i]; r.Refused() {
			requests[i].Warnings = []string{fmt.Sprintf("warning: could not %s %s: %s", verb, r.Letter.Name(), r.Why())}
			continue
		}
		accepted++
	}
	return accepted
}

// decisionWait is how long to wait for a shard's decision. It covers a take-over.
const decisionWait = 10 * time.Second

// deadResult is what a command has done with a dead run.
type deadResult struct {
	Run run.ID `json:"run"`
	Job string `json:"job"`
	// Result is requeued, discarded, skipped, refused, unchanged, requested if no scheduler has decided yet, or
	// selected for a dry run.
	Result string `json:"result"`
	NewRun run.ID `json:"new_run,omitempty"`
	Text   string `json:"text"`

	// Letter is the ID of a letter without a run.
	Letter   string   `json:"letter,omitempty"`
	TimerKey string   `json:"timer_key,omitempty"`
	Hosts    []string `json:"hosts,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// print prints the results that describe gives.
func (c *deadRuns) print(s *cmdutil.Session, requests []dead.Request, describe func(*dead.Request) (result, text string)) error {
	s.Progress.Stop()
	results := make([]deadResult, len(requests))
	for i := range requests {
		r, dead := &results[i], requests[i].Letter
		r.Job, r.TimerKey, r.Warnings = dead.Job, dead.TimerKey(), requests[i].Warnings
		r.Letter = dead.ID
		if dead.Run != nil {
			r.Run, r.Letter = dead.Run.ID, ""
		}
		r.Hosts = requests[i].Hosts
		if requests[i].Run != r.Run {
			r.NewRun = requests[i].Run
		}
		r.Result, r.Text = describe(&requests[i])
		r.Text = render.OneLine(r.Text)
		if c.Output != "json" {
			s.Printf("%s\n", r.Text)
		}
		s.NoteAll(r.Warnings)
	}
	if c.Output == "json" && len(results) > 0 {
		return s.PrintJSON(results)
	}
	return nil
}

// list prints the runs of a dry run.
func (c *deadRuns) list(s *cmdutil.Session, verb string, requests []dead.Request, accepted int) error {
	defer s.Note("would %s %s", verb, cmdutil.CountedPart(accepted, len(requests), "dead run"))
	return c.print(s, requests, func(r *dead.Request) (result, text string) {
		if r.Letter.Run == nil {
			return "selected", outcome.About(r.Letter, outcome.NothingToDo, "was written "+render.When(r.Letter.At)).Text
		}
		return "selected", outcome.About(r.Letter, outcome.NothingToDo, "was due "+render.When(r.Letter.Run.Due)+outcome.Inherited(r)).Text
	})
}

// awaitDecisions waits until the runs of the receipts are decided. The requests were sent after began.
func awaitDecisions(ctx context.Context, s *cmdutil.Session, from admin.Reader, requests []dead.Request, began time.Time, decided func(*ledger.Run) bool) error {
	return cmdutil.Poll(ctx, decisionWait, func() (bool, error) {
		left, err := dead.ReadDecisions(ctx, from, requests, began, decided)
		s.Progress.Step("waiting for the scheduler", len(requests)-left, len(requests))
		return left == 0, err
	})
}

// withoutDenied leaves out the incidental letters that Kafka's ACLs have kept open.
func withoutDenied(s *cmdutil.Session, all []dead.Request) []dead.Request {
	why := ""
	rest := slices.DeleteFunc(all, func(r dead.Request) bool {
		refused, ok := errors.AsType[*runs.RerunError](r.Err)
		ok = ok && refused.Denied && r.Incidental()
		if ok {
			why = refused.Reason
		}
		return ok
	})
	if why != "" {
		s.Note("kept %s about refused timers, notices or unreadable records: %s", cmdutil.Counted(len(all)-len(rest), "dead letter"), why)
	}
	return rest
}
