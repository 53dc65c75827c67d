package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

// deadRuns selects dead runs by their IDs or their jobs.
type deadRuns struct {
	cmdutil.BackendFlags
	Runs     []string `arg:"" optional:"" name:"run-or-job" help:"IDs of runs or their first characters; IDs of other dead letters; or names of jobs or patterns, for all their unresolved dead letters."`
	All      bool     `help:"Select all failed runs of the job that --job names."`
	Job      string   `placeholder:"NAME" help:"With --all, the job whose failed runs are selected."`
	TimerKey string   `placeholder:"KEY" help:"Only failures of the timer with this key, as given to 'belfry timer set'."`
	Reason   string   `placeholder:"TEXT" help:"Only dead letters whose reason contains this text."`
	cmdutil.BulkFlags

	selector dead.Selector
}

// Validate is called by kong.
func (c *deadRuns) Validate() error {
	switch {
	case len(c.Runs)+len(c.Label) == 0 && !c.All:
		return errors.New("name a run, a job or a pattern such as '*', or use --label")
	case len(c.Runs) > 0 && (c.All || c.Job != ""):
		return errors.New("name runs and jobs or use --all --job NAME, not both")
	case c.All && c.Job == "":
		return errors.New("--all needs --job NAME; the pattern '*' means all jobs")
	}
	return c.Check(append([]string{c.Job}, c.Runs...))
}

// open uses a local history only for runs and jobs that are named. A nightly "dead requeue '*'" should not
// repeat runs that "dead list" stopped showing weeks ago.
func (c *deadRuns) open(ctx context.Context, s *cmdutil.Session) (*admin.Backend, error) {
	onlyLabels := len(c.Runs) == 0 && c.Job == ""
	if onlyLabels || jobs.IsPattern(c.Job) || slices.ContainsFunc(c.Runs, jobs.IsPattern) {
		return c.Open(ctx, s)
	}
	return c.OpenWithHistory(ctx, s)
}

// choose returns a request for each selected run, oldest first, once the user has approved of them.
// There is at least one.
func (c *deadRuns) choose(ctx context.Context, s *cmdutil.Session, from admin.Inspector, verb string) ([]dead.Request, error) {
	all, err := c.candidates(ctx, s, from)
	if err != nil {
		return nil, err
	}
	args, chosen, asks := c.Runs, map[string]bool{}, false
	if len(args) == 0 {
		args = []string{cmp.Or(c.Job, "*")}
	}
	for _, arg := range args {
		byID, err := c.chooseBy(ctx, s, from, all, arg, chosen)
		if err != nil {
			return nil, err
		}
		confirmsItself := c.All && !jobs.IsPattern(arg) // --all --job NAME
		if !byID && !confirmsItself {
			asks = true
		}
	}
	all = slices.DeleteFunc(all, func(r dead.Request) bool { return !chosen[r.Letter.Name()] })
	if asks && verb == "discard" {
		all = c.withoutUnconfirmed(s, all)
	}
	var names []string
	for i := 0; asks && i < len(all); i++ {
		names = append(names, cmp.Or(all[i].Letter.Job, "no job"))
	}
	return all, c.Approve(ctx, s, verb, "dead run", names)
}

// chooseBy adds the names of the letters that one argument selects to chosen.
func (c *deadRuns) chooseBy(ctx context.Context, s *cmdutil.Session, from admin.Reader, all []dead.Request, arg string, chosen map[string]bool) (byID bool, err error) {
	named := ""
	if len(c.Runs) > 0 {
		named, err = dead.LetterNamed(ctx, from, all, arg)
	}
	if errors.As(err, new(*runs.NotFoundError)) {
		return false, cmdutil.NotFound(`there is no dead run %q, and no job of that name; "belfry dead list" shows the dead runs`, arg)
	}
	if err != nil {
		return false, err
	}
	found := false
	for i := range all {
		switch r := &all[i]; {
		case r.Letter.Name() == named:
			r.Named = true
		case named != "", !c.selector.Selects(arg, r.Letter):
			continue
		}
		chosen[all[i].Letter.Name()], found = true, true
	}
	if n := c.selector.LeftOut(arg, all); n > 0 {
		s.Note("%s has %s. Add --resend-timers to recreate such timers", arg, cmdutil.Counted(n, "refused or deleted timer"))
	}
	if !found {
		return false, c.noneOpen(arg)
	}
	return named != "", nil
}

// candidates returns a request for each letter of the jobs with the labels, oldest first.
func (c *deadRuns) candidates(ctx context.Context, s *cmdutil.Session, from admin.Inspector) ([]dead.Request, error) {
	labelled := map[string]bool{}
	if len(c.Label) > 0 {
		sel, _ := c.Selector() // Validate has checked it
		all, _, err := cmdutil.ListForChange(ctx, s, from, sel.Filter())
		if err != nil {
			return nil, err
		}
		statuses, err := cmdutil.Select(all, sel)
		if err != nil {
			return nil, err
		}
		for i := range statuses {
			labelled[statuses[i].Job.Job.Name] = true
		}
	}
	f := dead.Filter{TimerKey: c.TimerKey, Reason: c.Reason, Waiting: !slices.ContainsFunc(c.Runs, func(arg string) bool { return !jobs.IsPattern(arg) })}
	if !jobs.IsPattern(c.Job) {
		f.Job = c.Job
	}
	page, err := from.DeadLetters(ctx, f)
	if page.Next != "" {
		s.CutNote(len(page.Letters), "dead letters", "repeat the command for older ones")
	}
	var all []dead.Request
	seen := map[string]bool{}
	for i := range slices.Backward(page.Letters) {
		if l := &page.Letters[i]; !seen[l.Name()] && (len(c.Label) == 0 || labelled[l.Job]) {
			seen[l.Name()], all = true, append(all, dead.Request{Letter: l})
		}
	}
	return all, err
}

// withoutUnconfirmed leaves out the incidental letters if only they need a confirmation that nobody can give.
func (c *deadRuns) withoutUnconfirmed(s *cmdutil.Session, all []dead.Request) []dead.Request {
	runs := slices.DeleteFunc(slices.Clone(all), func(r dead.Request) bool { return r.Incidental() })
	if c.Yes || c.DryRun || s.CanAsk() || len(all) <= cmdutil.MaxUnconfirmed || len(runs) == 0 || len(runs) > cmdutil.MaxUnconfirmed {
		return all
	}
	s.Note("kept %s about refused timers, undelivered notices or unreadable records. Review them with \"belfry dead list\", or pass --yes to discard them too", cmdutil.Counted(len(all)-len(runs), "dead letter"))
	return runs
}

func (c *deadRuns) noneOpen(arg string) error {
	sel, _ := c.Selector(arg) // Validate has checked it
	whose := fmt.Sprintf("job %q has", arg)
	if jobs.IsPattern(arg) || len(sel.Labels) > 0 {
		whose = fmt.Sprintf("the jobs that match %s have", sel)
	}
	if c.Reason != "" {
		return cmdutil.NotFound(`%s no unresolved dead letters with the reason %q, so nothing was done; "belfry dead list -o json" shows the reasons`, whose, c.Reason)
	}
	return cmdutil.NotFound("%s no failures left to requeue or discard, so nothing was done; \"belfry dead list\" shows the failures of all jobs", whose)
}
