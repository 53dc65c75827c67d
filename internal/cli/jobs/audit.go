package jobs

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// AuditCmd is "belfry audit".
type AuditCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Job   string      `arg:"" optional:"" help:"Only changes of this job, or of those that match a pattern such as 'etl/*'."`
	By    string      `placeholder:"NAME" help:"Only changes by this user or token, as shown in the BY column."`
	Since cmdutil.Age `default:"30d" help:"How far back to look."`
	Limit int         `short:"n" default:"30" help:"Show at most this many changes (the most recent); 0 shows all."`
}

func (AuditCmd) Help() string {
	return "Lists who changed, paused or ran which job, newest first. With -o json, each record has the definition before and after the change, " +
		"without the values of variables.\n\n" +
		"Examples:\n\n    belfry audit\n    belfry audit backup --since yesterday\n    belfry audit --by token:deploy -o json"
}

// Validate is called by kong.
func (c *AuditCmd) Validate() error {
	if c.Limit < 0 {
		return errors.New("--limit must not be negative")
	}
	return nil
}

// Run lists changes.
func (c *AuditCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	f := auditlog.Filter{Job: c.Job, By: c.By, Since: c.Since.Before(time.Now()), Page: paging.Page{Limit: c.Limit}}
	if jobs.IsPattern(c.Job) {
		f.Job, f.Limit = "", 0
	}
	page, err := k.Reader.Audit(ctx, f)
	if err != nil {
		return err
	}
	all := slices.DeleteFunc(page.Entries, func(e auditlog.Entry) bool { return c.Job != "" && (e.Job == "" || !jobs.MatchName(c.Job, e.Job)) })
	cut := page.Next != ""
	if c.Limit > 0 && len(all) > c.Limit {
		all, cut = all[:c.Limit], true
	}
	if c.Output == "json" {
		err = s.PrintJSON(all)
	} else {
		err = s.Table(auditTable(all), "no matching changes "+c.Since.Phrase())
	}
	if cut {
		s.CutNote(len(all), "changes", "-n 0 shows all")
	}
	return err
}

func auditTable(all []auditlog.Entry) *render.Table {
	t := render.NewTable("AT", "BY", "VIA", "JOB", "WHAT…")
	t.Minor("VIA")
	for i := range all {
		e := &all[i]
		var r audit.Record
		if err := topic.Unmarshal(e.Record, &r); err != nil {
			t.Add(e.At, render.OrDash(e.By), "-", render.OrDash(e.Job), "the record cannot be read")
			continue
		}
		what := auditlog.Words(&r)
		if r.Run != "" {
			what += " " + render.Short(r.Run)
		}
		if r.Commit != "" {
			what += " in commit " + r.Commit
		}
		details := auditDetails(&r)
		cell := render.Wording{Piped: withDetails(what, details), Shown: withDetails(strings.TrimSpace(what+" "+auditlog.Subject(&r)), forPeople(details))}
		t.Add(e.At, render.OrDash(r.By), render.OrDash(string(r.Via)), render.OrDash(r.Job), cell)
	}
	return t
}

func withDetails(what string, details []string) string {
	if len(details) == 0 {
		return what
	}
	return what + ": " + strings.Join(details, ", ")
}

// forPeople leaves out the fields of a stored token or host that repeat the row or describe the record's format.
func forPeople(details []string) (shown []string) {
	for _, detail := range details {
		switch name, value, _ := strings.Cut(detail, " "); name {
		case "v", "made_at", "made_by":
		case "ends_at":
			shown = append(shown, "valid until "+value)
		default:
			shown = append(shown, detail)
		}
	}
	return shown
}

// longestDetail is the length of the longest value that the table shows. It only names the fields
// with longer ones.
const longestDetail = 80

// auditDetails lists the fields that an edit has changed, or the options of a request.
func auditDetails(r *audit.Record) []string {
	var before, after map[string]jsontext.Value
	_, _ = topic.Unmarshal(r.Before, &before), topic.Unmarshal(r.After, &after) // a side may be missing
	edited := r.Action == audit.JobPut
	if r.Action == audit.JobDelete || edited && before == nil {
		return nil
	}
	all := map[string]jsontext.Value{}
	maps.Copy(all, before)
	maps.Copy(all, after)
	var details []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		was, is := string(before[key]), string(after[key])
		name, duration := strings.CutSuffix(key, "_ms")
		switch {
		case was == is:
		case r.Action == audit.JobPause && key == "group": // the same for many rows, and long
		case !edited && (len(is) <= longestDetail || key == "reason"):
			details = append(details, name+" "+cmp.Or(is, was))
		case duration || len(was+is) > longestDetail || all[key].Kind() == '{':
			details = append(details, name)
		default:
			details = append(details, name+" "+cmp.Or(was, "unset")+" → "+cmp.Or(is, "unset"))
		}
	}
	return details
}
