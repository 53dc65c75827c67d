package runs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// DeadCmd is "belfry dead".
type DeadCmd struct {
	List    deadListCmd    `cmd:"" default:"withargs" help:"List dead letters."`
	Requeue deadRequeueCmd `cmd:"" help:"Run failed runs again, or recreate timers that were dropped."`
	Discard deadDiscardCmd `cmd:"" help:"Remove failures from the list without running them again."`
}

type deadListCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Job      string      `placeholder:"NAME" help:"Only dead letters of this job."`
	Cluster  string      `placeholder:"NAME" help:"Only dead letters of this cluster."`
	TimerKey string      `placeholder:"KEY" help:"Only failures of the timer with this key, as given to 'belfry timer set'."`
	Since    cmdutil.Age `default:"720h" help:"How far back to look: a duration, or a local time such as yesterday."`
	All      bool        `help:"Include runs that were discarded or marked as succeeded."`
}

func (deadListCmd) Help() string {
	return "A dead letter is a failure that is kept for you to review: a failed run with no retries left, a timer that could not be set or was deleted with its job, a notice that could not be delivered, or a Kafka record that could not be read. " +
		"REQUEUED says whether it was run again with \"belfry dead requeue\".\n\n" +
		"Examples:\n\n    belfry dead list\n    belfry dead list --job backup -o json"
}

// Run lists dead letters.
func (c *deadListCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.OpenWithHistory(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	page, err := k.Reader.DeadLetters(ctx, dead.Filter{Job: c.Job, Cluster: c.Cluster, TimerKey: c.TimerKey, Since: c.Since.Before(time.Now())})
	if err != nil {
		return err
	}
	if page.Next != "" {
		defer s.CutNote(len(page.Letters), "dead letters", "use --job or --cluster to narrow the list")
	}
	letters := page.Letters
	slices.Reverse(letters)
	if !c.All {
		letters = slices.DeleteFunc(letters, func(d dead.Letter) bool { return d.Discarded || d.Marked || d.Run == nil && d.Requeued })
	}
	if c.Output == "json" {
		return s.PrintJSON(letters)
	}
	t := render.NewTable("RUN", "JOB", "DUE", "GIVEN UP", "ATTEMPTS", "EXIT", "REQUEUED", "TIMER", "WHY…")
	t.Minor("EXIT", "ATTEMPTS", "GIVEN UP", "REQUEUED")
	t.Rename("GIVEN UP", "FAILED AT")
	for _, d := range letters {
		if r := d.DeadLetter.Run; r != nil {
			t.Add(render.RunCell(r.ID), r.Job, r.Due, d.At, r.Attempt, render.Exit(d.Outcome), requeued(&d), render.OrDash(r.TimerKey), render.WhyCell(d.Reason, d.Outcome))
		} else {
			t.Add(onlyShown(d.ID), onlyShown(d.Job), "-", d.At, "-", "-", onlyShown(requeued(&d)), render.OrDash(d.TimerKey()), recordText(&d))
		}
	}
	t.ExtraIfUsed("TIMER")
	return s.Table(t, "no dead letters")
}

// onlyShown returns a cell that is a dash in a pipe, by which scripts know a letter without a run.
func onlyShown(text string) render.Wording {
	return render.Wording{Piped: "-", Shown: render.OrDash(text)}
}

// recordText returns the reason of a letter without a run, and what it is about.
func recordText(d *dead.Letter) string {
	text := d.Reason
	if d.Timer != nil {
		text += fmt.Sprintf(". It was a request to %s the timer %q of job %q", d.Timer.Type, d.Timer.Key, d.Job)
	}
	if d.Topic == "" {
		return fmt.Sprintf("%s (letter %s)", text, d.ID)
	}
	return fmt.Sprintf("%s (record %d of %s/%d%s)", text, d.Offset, d.Topic, d.Partition, kept(d.DeadLetter))
}

// kept says that the letter contains only the first part of the record.
func kept(d run.DeadLetter) string {
	if d.ValueBytes == 0 {
		return ""
	}
	return fmt.Sprintf("; the first %d of its %d bytes are kept", len(d.Value), d.ValueBytes)
}

func requeued(l *dead.Letter) string {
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
