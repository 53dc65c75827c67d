package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

type deadCmd struct {
	List    deadListCmd    `cmd:"" default:"withargs" help:"List dead letters."`
	Requeue deadRequeueCmd `cmd:"" help:"Run dead runs again."`
	Discard deadDiscardCmd `cmd:"" help:"Mark dead runs as not to be run again."`
}

type deadListCmd struct {
	backendFlags
	answer
	Job     string `placeholder:"NAME" help:"Only runs of this job."`
	Cluster string `placeholder:"NAME" help:"Only dead letters of this cluster."`
	Since   age    `default:"720h" help:"How far back to look: a duration, or a local time such as yesterday."`
	All     bool   `help:"Include runs that were discarded or marked as succeeded."`
}

func (deadListCmd) Help() string {
	return "A dead letter is a run with no attempts left, or a record that could not be read. " +
		"REQUEUED says whether a scheduler has accepted a requeue of the run.\n\n" +
		"Examples:\n\n    belfry dead list\n    belfry dead list --job backup -o json"
}

// Run lists dead letters.
func (c *deadListCmd) Run(ctx context.Context, s *session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	page, err := k.DeadLetters(ctx, admin.DeadFilter{Job: c.Job, Cluster: c.Cluster, Since: c.Since.before(time.Now())})
	if err != nil {
		return err
	}
	if page.Next != "" {
		defer s.cutNote(len(page.Letters), "dead letters", "--job and --cluster select fewer")
	}
	letters := page.Letters
	slices.Reverse(letters)
	if !c.All {
		letters = slices.DeleteFunc(letters, func(d admin.DeadLetter) bool { return d.Discarded || d.Marked })
	}
	if c.Output == "json" {
		return s.asJSON(letters)
	}
	t := newTable("RUN", "JOB", "DUE", "GIVEN UP", "ATTEMPTS", "EXIT", "REQUEUED", "WHY…")
	t.minor("EXIT", "ATTEMPTS", "GIVEN UP", "REQUEUED")
	t.rename("GIVEN UP", "FAILED AT")
	for _, d := range letters {
		if r := d.DeadLetter.Run; r != nil {
			t.add(runCell(r.ID), r.Job, r.Due, d.At, r.Attempt, exit(d.Outcome), requeued(&d), whyCell(d.Reason, d.Outcome))
		} else {
			t.add("-", "-", "-", d.At, "-", "-", "-",
				fmt.Sprintf("%s (record %d of %s/%d%s)", d.Reason, d.Offset, d.Topic, d.Partition, kept(d.DeadLetter)))
		}
	}
	return s.table(t, "no dead letters")
}

// kept says that the letter contains only the first part of the record.
func kept(d run.DeadLetter) string {
	if d.ValueBytes == 0 {
		return ""
	}
	return fmt.Sprintf("; the first %d of its %d bytes are kept", len(d.Value), d.ValueBytes)
}

func requeued(l *admin.DeadLetter) string {
	switch {
	case l.Requeued:
		return "yes"
	case l.Marked:
		return "marked"
	case l.Expired:
		return "unknown"
	}
	return "no"
}

// deadRuns selects one dead run, or all of a job.
type deadRuns struct {
	backendFlags
	ID  string `arg:"" optional:"" name:"run" help:"ID of the run, or its first characters."`
	All bool   `help:"Select all dead runs of the job that were neither requeued nor discarded."`
	Job string `placeholder:"NAME" help:"The job of --all."`
}

type deadRequeueCmd struct {
	deadRuns
	Again bool `help:"Requeue the run even if it was requeued or discarded before."`

	IgnoreNeeds bool `help:"Do not wait for the jobs that the run's job needs; their outputs are not set."`
}

func (deadRequeueCmd) Help() string {
	return "Requeueing creates a new run with the old due time and all attempts. It uses the job's current definition, unless the dead run was a replay. " +
		"It keeps the run's parameters. It keeps the variables of \"belfry run --env\"; that needs the role editor, and is refused once Kafka has deleted the request, after 7 days. " +
		"Each dead run is requeued once, also if several people ask. " +
		"If the scheduler skips the new run, for example because the job has its maximum of unfinished runs, " +
		"the letter stays open and the exit code is 1; repeat the command later.\n\n" +
		"Examples:\n\n    belfry dead requeue 3f2a9c1e\n    belfry dead requeue --all --job backup"
}

// Validate is called by kong.
func (c *deadRuns) Validate() error {
	switch {
	case c.ID == "" && !c.All:
		return errors.New("name a run, or use --all --job NAME")
	case c.ID != "" && (c.All || c.Job != ""):
		return errors.New("name a run or use --all --job NAME, not both")
	case c.All && c.Job == "":
		return errors.New("--all needs --job NAME")
	}
	return nil
}

// Run requeues dead runs and prints what their shard decided.
func (c *deadRequeueCmd) Run(ctx context.Context, s *session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	o := admin.RerunOptions{IgnoreNeeds: c.IgnoreNeeds}
	requests, err := c.request(ctx, k, func(l *admin.DeadLetter) (admin.Receipt, error) {
		if c.Again && !c.All {
			return k.Requeue(ctx, l.Ref(), o)
		}
		return k.RequeueDead(ctx, l, o)
	}, func(*ledger.Run) bool { return true })
	skipped, refused := 0, 0
	for _, r := range requests {
		switch {
		case r.refused != nil:
			refused++
			s.printf("%s of %s is not requeued: %s\n", short(r.dead), r.Job, oneLine(r.refused.Reason))
		case r.decided == nil:
			s.printf("%s of %s is requested as %s%s; %s\n", short(r.dead), r.Job, r.Run, r.inherited(), undecided)
		case r.decided.State == run.StateSkipped:
			skipped++
			s.printf("%s of %s is not requeued: %s\n", short(r.dead), r.Job, run.Words(r.decided.Reason))
		case r.decided.AwaitsNeeds():
			s.printf("%s of %s is requeued as %s%s, which waits for its needs\n", short(r.dead), r.Job, r.Run, r.inherited())
		default:
			s.printf("%s of %s is queued again as %s%s\n", short(r.dead), r.Job, r.Run, r.inherited())
		}
	}
	if err != nil || skipped+refused == 0 {
		return err
	}
	advice := ", and you can repeat the command"
	if skipped == 0 {
		advice = " until they are discarded"
	}
	return fmt.Errorf("%d of %s not requeued; \"belfry dead list\" still shows them%s", skipped+refused, counted(len(requests), "dead run"), advice)
}

type deadDiscardCmd struct{ deadRuns }

func (deadDiscardCmd) Help() string {
	return "The run stays in the ledger, marked as discarded, but \"belfry dead list\" no longer shows it.\n\n" +
		"Examples:\n\n    belfry dead discard 3f2a9c1e\n    belfry dead discard --all --job backup"
}

// Run discards dead runs.
func (c *deadDiscardCmd) Run(ctx context.Context, s *session) error {
	k, err := c.open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	requests, err := c.request(ctx, k,
		func(l *admin.DeadLetter) (admin.Receipt, error) { return k.Discard(ctx, l.Ref()) },
		func(r *ledger.Run) bool { return !r.DiscardedAt.IsZero() })
	for _, r := range requests {
		if r.decided == nil {
			s.printf("%s of %s is to be discarded; %s\n", short(r.dead), r.Job, undecided)
		} else {
			s.printf("%s of %s is discarded\n", short(r.dead), r.Job)
		}
	}
	return err
}

const (
	// decisionWait is how long to wait for a shard's decision. It covers a take-over.
	decisionWait = 10 * time.Second
	// undecided is printed about a request when that time is up.
	undecided = "no scheduler has decided yet"
	// clockMargin is how far a scheduler's clock may be behind that of this host.
	clockMargin = time.Minute
)

// deadRequest is a request about a dead run.
type deadRequest struct {
	admin.Receipt
	dead    run.ID
	decided *ledger.Run       // the run of the receipt, once its shard has decided
	refused *admin.RerunError // set if no request was sent
}

// inherited says what the new run keeps of the dead one, or returns "".
func (r *deadRequest) inherited() string {
	text := ""
	if r.decided != nil && r.decided.Trigger == run.TriggerReplay {
		text = ", with the definition that it replayed"
	}
	if len(r.EnvNames) > 0 {
		text += ", with its own " + oneLine(strings.Join(r.EnvNames, ", "))
	}
	if len(r.Params) > 0 {
		text += ", with " + oneLine(admin.PairsText(r.Params))
	}
	return text
}

// request sends a request about each selected run, and waits until the runs of the
// receipts are decided. After an error it returns the requests that were sent.
func (c *deadRuns) request(ctx context.Context, from admin.Reader, send func(*admin.DeadLetter) (admin.Receipt, error), decided func(*ledger.Run) bool) ([]deadRequest, error) {
	letters, err := c.choose(ctx, from)
	if err != nil {
		return nil, err
	}
	filter := admin.RunFilter{Job: letters[0].Job, Since: time.Now().Add(-clockMargin)}
	var requests []deadRequest
	for i := range letters {
		sent, err := send(&letters[i])
		refused, ok := errors.AsType[*admin.RerunError](err)
		if err != nil && !ok {
			return requests, err
		}
		sent.Job = letters[i].Job
		requests = append(requests, deadRequest{Receipt: sent, dead: letters[i].Run.ID, refused: refused})
	}
	return requests, poll(ctx, decisionWait, func() (bool, error) {
		list, err := from.Runs(ctx, filter)
		for i := range requests {
			if k := slices.IndexFunc(list.Runs, func(r ledger.Run) bool { return r.ID == requests[i].Run && decided(&r) }); k >= 0 {
				requests[i].decided = &list.Runs[k]
			}
		}
		return !slices.ContainsFunc(requests, func(r deadRequest) bool { return r.decided == nil && r.refused == nil }), err
	})
}

// choose returns the letters of the selected runs, oldest first, one for each run.
func (c *deadRuns) choose(ctx context.Context, from admin.Reader) ([]admin.DeadLetter, error) {
	page, err := from.DeadLetters(ctx, admin.DeadFilter{Job: c.Job, Waiting: c.All})
	if err != nil {
		return nil, err
	}
	var letters []admin.DeadLetter
	var runs []ledger.Run
	seen := map[run.ID]bool{}
	for _, l := range slices.Backward(page.Letters) {
		if l.Run != nil && !seen[l.Run.ID] {
			seen[l.Run.ID] = true
			letters, runs = append(letters, l), append(runs, ledger.Run{ID: l.Run.ID, Job: l.Job, Due: l.Run.Due})
		}
	}
	switch {
	case c.All && len(letters) == 0:
		return nil, notFound("job %q has no dead runs that were neither requeued nor discarded; \"belfry dead list\" shows those of all jobs", c.Job)
	case c.All:
		return letters, nil
	}
	only, err := admin.OnlyRun(c.ID, runs)
	if errors.As(err, new(*admin.NoRunError)) {
		return nil, notFound("there is no dead run %q; \"belfry dead list\" shows them", c.ID)
	}
	return slices.DeleteFunc(letters, func(l admin.DeadLetter) bool { return l.Run.ID != only.ID }), err
}
