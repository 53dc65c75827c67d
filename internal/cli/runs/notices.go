package runs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// NoticesCmd is "belfry notices".
type NoticesCmd struct {
	List noticesListCmd `cmd:"" default:"withargs" help:"List notices and whether they were delivered."`
	Test noticesTestCmd `cmd:"" help:"Send a test notification to one of the configured targets, such as a chat or a mail address."`
}

type noticesListCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Job   string      `arg:"" optional:"" help:"Only notices about this job, or the jobs that match a pattern."`
	Since cmdutil.Age `default:"24h" help:"How far back to look: a duration, or a local time such as yesterday."`
}

func (noticesListCmd) Help() string {
	return "A notice is a notification about a job. The job's \"notify\" field sets who is notified, and when. See docs/jobs/notices.md.\n\nExamples:\n\n" +
		"    belfry notices\n    belfry notices list backup --since 168h -o json"
}

// Run lists notices.
func (c *noticesListCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	f := auditlog.Filter{Job: c.Job, Since: c.Since.Before(time.Now())}
	if jobs.IsPattern(c.Job) {
		f.Job = ""
	}
	page, err := k.Reader.Notices(ctx, f)
	if err != nil {
		return err
	}
	all := notices.Join(page.Entries)
	if jobs.IsPattern(c.Job) {
		all = slices.DeleteFunc(all, func(n notices.Notice) bool { return !jobs.MatchName(c.Job, n.Job) })
	}
	if page.Next != "" {
		defer s.CutNote(len(all), "notices", "name a job to see its older ones")
	}
	if c.Output == "json" {
		return s.PrintJSON(all)
	}
	t := render.NewTable("AT", "JOB", "WHEN", "TO…", "WHAT…")
	t.Minor("WHEN")
	t.Rename("AT", "TIME")
	t.Rename("WHEN", "EVENT")
	t.Rename("TO", "TARGETS")
	t.Rename("WHAT", "MESSAGE")
	for i := range all {
		t.Add(all[i].At, all[i].Job, string(all[i].When), whom(&all[i]), all[i].Text)
	}
	if slices.ContainsFunc(all, func(n notices.Notice) bool { return len(n.Settled) < len(n.To) }) {
		defer noteUndelivered(ctx, s, k.Reader)
	}
	return s.Table(t, "there are no notices")
}

// noteUndelivered says what holds up the notices that are on their way.
func noteUndelivered(ctx context.Context, s *cmdutil.Session, from admin.Reader) {
	status, _ := from.Status(ctx) // the list is complete without it
	for _, p := range status.Problems {
		if p.Check == diagnosis.NoticesCheck {
			s.Note("%s. To fix it: %s", p.Problem, p.Remedy)
		}
	}
}

// whom lists the targets of a notice with the result of the delivery.
func whom(n *notices.Notice) string {
	var all []string
	for _, name := range n.To {
		became := "on its way"
		switch s := n.Settled[name]; s.Type {
		case run.NoticeDelivered:
			became = "delivered"
		case run.NoticeGivenUp:
			became = "given up: " + s.Error
		case run.NoticeTold:
		}
		all = append(all, fmt.Sprintf("%s (%s)", name, became))
	}
	for _, name := range n.Muted {
		all = append(all, name+" (muted)")
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

type noticesTestCmd struct {
	Target  string `arg:"" help:"Name of the target."`
	Notices string `placeholder:"FILE" predictor:"file" env:"BELFRY_NOTICES" help:"File with the targets of notices (default: .belfry/targets.yaml)."`
}

func (noticesTestCmd) Help() string {
	return "Sends a single test notice from this host. With PagerDuty, it opens an incident and closes it.\n\n" +
		"Examples:\n\n    belfry notices test chat --notices targets.yaml"
}

// Run sends a test notice.
func (c *noticesTestCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	settings, err := notify.Load(cmp.Or(c.Notices, run.DefaultTargetsFile))
	if err != nil {
		return cmdutil.UsageError(err)
	}
	if err := notify.New(notify.Options{Name: cmdutil.Whoami(), Settings: settings, Log: s.Log}).Test(ctx, c.Target); err != nil {
		return err
	}
	s.Printf("%s accepted the test\n", c.Target)
	return nil
}
