package system

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// auditBody lists who changed what.
type auditBody struct {
	Job, By, Subject string
	Rows             []auditRow
	List             listing.List
	People           listing.Picker
}

// auditRow is one change.
type auditRow struct {
	At                  view.Moment
	By, Role, Via, From string
	Commit              string
	Did, Job, Run       string
	Subject             string // the token or the host
	Lines               []view.DiffLine
	Unreadable          bool
}

// Audit lists who changed what.
func (s Pages) Audit(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	v := r.URL.Query()
	b := auditBody{Job: v.Get("job"), By: v.Get("by"), Subject: v.Get("subject"), List: listing.Of(r, "-time")}
	name, part, err := s.JobName(ctx, b.Job)
	if err != nil {
		return site.Frame{}, err
	}
	f := auditlog.Filter{Job: name, JobPart: part, ByPart: b.By, Subject: b.Subject, Page: paging.Page{After: v.Get("after"), Limit: listing.PageRows}}
	if b.List.Reordered() {
		f.Limit = listing.SortedRows
	}
	f.AutomaticPauses = true
	page, err := s.Reader.Audit(ctx, f)
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the audit: %w", err)
	}
	var people []string
	for i := range page.Entries {
		b.Rows, people = append(b.Rows, auditRowOf(&page.Entries[i], rd.Clock)), append(people, page.Entries[i].By)
	}
	b.People = listing.PickerOf("Who", "by", b.By, people)
	if b.List.Reordered() {
		b.List.OnlyLatest(len(b.Rows), "change", page.Next)
		b.Rows, err = listing.SortPage(&b.List, b.Rows, listing.Orders[auditRow]{
			"time": func(x, y auditRow) int { return x.At.At.Compare(y.At.At) },
			"who":  func(x, y auditRow) int { return strings.Compare(x.By, y.By) },
			"what": func(x, y auditRow) int { return strings.Compare(x.Did, y.Did) },
			"job":  func(x, y auditRow) int { return strings.Compare(x.Job, y.Job) },
		})
	} else {
		b.List.Continues(page.Next)
	}
	return site.Frame{Page: "audit", Title: "Audit log", Nav: "/audit", Live: "kind=audit", Body: b}, err
}

func auditRowOf(e *auditlog.Entry, c view.Clock) auditRow {
	row := auditRow{At: c.Moment(e.At), By: e.By, Job: e.Job}
	var r audit.Record
	if err := json.Unmarshal(e.Record, &r); err != nil {
		row.Unreadable = true
		return row
	}
	row.By, row.Role, row.Via, row.From = r.By, string(r.Role), string(r.Via), r.From
	row.Commit, row.Subject = r.Commit, auditlog.Subject(&r)
	row.Did, row.Job, row.Run = auditlog.Words(&r), r.Job, string(r.Run)
	if len(r.Before)+len(r.After) > 0 {
		row.Lines = changedLines(view.Diff(indented(r.Before), indented(r.After)))
	}
	return row
}

// indented writes JSON with one member a line.
func indented(v jsontext.Value) string {
	if len(v) == 0 {
		return ""
	}
	c := v.Clone()
	if err := c.Indent(); err != nil {
		return string(v)
	}
	return string(c)
}

// changedLines returns only the lines that differ.
func changedLines(all []view.DiffLine) []view.DiffLine {
	var out []view.DiffLine
	for _, l := range all {
		if l.Class != "" {
			out = append(out, l)
		}
	}
	return out
}
