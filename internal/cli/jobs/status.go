package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// StatusCmd is "belfry status".
type StatusCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Watch    bool          `short:"w" help:"Keep watching. Redraws a terminal, or prints each change to a pipe."`
	Interval time.Duration `default:"5s" help:"Time between updates with --watch."`
}

func (StatusCmd) Help() string {
	return "Show a summary of job health, any problems that prevent jobs from running, and the jobs that are failing, blocked, late or stalled. " +
		"The exit code is 7 if a job is failing, is blocked by a dependency or cannot run. It is 8 for warnings: a job is late, overdue or stalled, a hold is forgotten, a host is down, failed runs need attention or a join file is about to expire. Otherwise it is 0. " +
		"Jobs that wait for a retry, and other things that expire, are printed without changing it. " +
		"Problems with notices and hooks are printed too, but only \"belfry doctor\" fails for them.\n\n" +
		"Examples:\n\n    belfry status\n    belfry status --watch\n    belfry status -o json"
}

// Validate is called by kong.
func (c *StatusCmd) Validate() error {
	if c.Interval < minInterval {
		return fmt.Errorf("--interval must be at least %s", minInterval)
	}
	return nil
}

// minInterval protects Kafka and the server, because each look reads all jobs.
const minInterval = 200 * time.Millisecond

// Run prints the status.
func (c *StatusCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	usesUp := slices.Equal(c.Brokers, []string{cmdutil.DefaultListen})
	if err != nil && cmdutil.ExitCode(err) == cmdutil.ExitUnreachable && !usesUp {
		return cmdutil.WithHint(err, cmdutil.IfKafkaIsLost+".")
	}
	if err != nil {
		return err
	}
	defer k.Close()
	summary, err := k.Reader.Status(ctx)
	switch {
	case err != nil:
		return err
	case c.Watch:
		return c.watch(ctx, s, k.Reader, summary)
	case c.Output == "json":
		err = s.PrintJSON(summary)
	default:
		err = printStatus(s, &summary)
	}
	if err != nil {
		return err
	}
	s.NoteOutdatedZonesOf(ctx, k.Reader)
	switch summary.Level {
	case status.LevelOK, status.LevelEmpty:
		return nil
	case status.LevelWarning:
		return cmdutil.WithExitCode(cmdutil.ExitWarning, errors.New(""))
	case status.LevelError:
	}
	return cmdutil.WithExitCode(cmdutil.ExitUnhealthy, errors.New(""))
}

// watch prints the status until ctx ends. It outlasts errors, because it is used when things go wrong.
func (c *StatusCmd) watch(ctx context.Context, s *cmdutil.Session, from admin.Inspector, summary status.Status) (err error) {
	redraws := s.OutTTY && c.Output != "json"
	zones := cmdutil.OutdatedZonesOf(ctx, from) // it reads all jobs, and only changes with a restart or an edit
	for last := ""; ; {
		if seen := fingerprint(&summary); redraws || seen != last {
			if last, err = seen, c.frame(s, &summary, redraws); err != nil {
				return err
			}
			if zones != "" {
				s.Note("%s", zones)
			}
			if !redraws { // a pipe keeps what was printed
				zones = ""
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(c.Interval):
		}
		if summary, err = from.Status(ctx); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			summary = status.Status{Level: status.LevelError, Sentence: "The status is unknown: " + cmdutil.Explain(err).Error()}
		}
	}
}

// fingerprint differs between statuses unless only runs have begun or ended.
func fingerprint(status *status.Status) string {
	var text strings.Builder
	fmt.Fprint(&text, status.Sentence, status.Problems, status.Counts.Paused, status.Drained, status.Expiring, status.Held)
	for _, j := range status.Jobs {
		fmt.Fprintln(&text, j.Job, j.Condition)
	}
	return text.String()
}

// frame prints one status of --watch. In JSON that is one line.
func (c *StatusCmd) frame(s *cmdutil.Session, summary *status.Status, redraws bool) error {
	s.Progress.Stop()
	if c.Output == "json" {
		line, err := topic.Marshal(struct {
			At time.Time `json:"at"`
			status.Status
		}{time.Now().UTC(), *summary})
		if err == nil {
			_, err = fmt.Fprintf(s.Out, "%s\n", line)
		}
		return err
	}
	if redraws {
		_, _ = fmt.Fprint(s.RawOut, "\x1b[H\x1b[2J")
		s.Printf("%s, every %s. Press Ctrl-C to stop.\n\n", render.When(time.Now()), c.Interval)
		return printStatus(s, summary)
	}
	s.Printf("%s  ", render.When(time.Now()))
	return printStatus(s, summary)
}

func printStatus(s *cmdutil.Session, summary *status.Status) error {
	s.Printf("%s\n", summary.Sentence)
	if n := &summary.Counts; n.Jobs > 0 || n.Running > 0 {
		s.Printf("%s in progress, %s paused.\n", cmdutil.Counted(n.Running, "run"), cmdutil.Counted(n.Paused, "job"))
	}
	if summary.RetryError != nil {
		s.Printf("%s\n", render.OneLine(summary.RetryError.Text()))
	}
	for _, l := range summary.Locks {
		s.Printf("Lock %s is held by %s, with %s waiting.\n", l.Name, l.HeldBy(), cmdutil.Counted(len(l.Waiting), "run"))
	}
	for _, d := range summary.Drained {
		s.Printf("Worker %s. Run \"%s\" to put it back in service.\n", d.Text(), member.UndrainCommand(d.Worker))
	}
	for _, p := range summary.Problems {
		s.Printf("\nProblem: %s\n     do: %s\n", p.Problem, p.Remedy)
	}
	printHeld(s, summary.Held)
	printExpiring(s, &summary.Expiring)
	if summary.TooOld != "" {
		s.Printf("\nWarning: %s\n", summary.TooOld)
	}
	if len(summary.Stalled) > jobs.MaxTroubled || summary.Counts.Stalled > jobs.MaxStalled {
		s.Printf("\n… and more that are stalled: belfry jobs --health stalled\n")
	}
	if len(summary.Jobs) == 0 {
		return nil
	}
	t := render.NewTable("JOB", "STATE", "WHY…")
	for _, j := range summary.Jobs {
		word := strings.ReplaceAll(string(j.Condition), "_", " ")
		t.Add(j.Job, render.Wording{Piped: word, Shown: health.Label(word)}, j.Why)
	}
	s.Printf("\n")
	if err := s.Table(t, ""); err != nil {
		return err
	}
	if more := summary.Counts.Failing - jobs.MaxTroubled; more > 0 {
		s.Printf("… and %d more that are failing: belfry jobs --health failing\n", more)
	}
	if more := summary.Counts.Blocked - jobs.MaxTroubled; more > 0 {
		s.Printf("… and %d more that are blocked: belfry jobs --health blocked\n", more)
	}
	if more := summary.Counts.Late - jobs.MaxTroubled; more > 0 {
		s.Printf("… and %d more that are late: belfry jobs --health late\n", more)
	}
	if more := summary.Counts.Unmet - jobs.MaxTroubled; more > 0 {
		s.Printf("… and %d more whose success is overdue: belfry jobs --health not_in_time\n", more)
	}
	if i := slices.IndexFunc(summary.Jobs, func(j status.JobTrouble) bool { return j.Condition == status.ConditionBlocked && j.Run != "" }); i >= 0 {
		s.Note("\"belfry explain %s\" says what blocks %s, and what to do", render.Short(summary.Jobs[i].Run), summary.Jobs[i].Job)
	}
	return nil
}

func printExpiring(s *cmdutil.Session, expiring *status.Expiring) {
	warnings, more := expiring.ToPrint()
	for _, w := range warnings {
		s.Printf("\nWarning: %s\n     do: %s\n", w.Text(render.When), w.Remedy)
	}
	if more > 0 {
		s.Printf("\n… and %d more that expire later\n", more)
	}
}

func printHeld(s *cmdutil.Session, held []status.HeldJobs) {
	for i := range held {
		g := &held[i]
		text := g.Text(time.Now(), render.When)
		if g.Forgotten {
			s.Printf("\nWarning: %s\n     do: if it is over, run \"%s\"\n", text, g.Command())
		} else {
			s.Printf("\n%s\n", text)
		}
	}
}
