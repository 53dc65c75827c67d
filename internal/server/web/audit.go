package web

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/audit"
)

// auditBody lists who changed what.
type auditBody struct {
	Job, By string
	Rows    []auditRow
	List    listing
	People  picker
}

// auditRow is one change.
type auditRow struct {
	At                  moment
	By, Role, Via, From string
	Commit              string
	Did, Job, Run       string
	Lines               []diffLine
	Unreadable          bool
}

func (s *Site) audit(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	v := r.URL.Query()
	b := auditBody{Job: v.Get("job"), By: v.Get("by"), List: listingOf(r, "-time")}
	f := admin.EntryFilter{Job: b.Job, By: b.By, Page: admin.Page{After: v.Get("after"), Limit: pageRows}}
	if b.List.reordered() {
		f.Limit = sortedRows
	}
	page, err := s.o.Reader.Audit(ctx, f)
	if err != nil {
		return frame{}, fmt.Errorf("reading the audit: %w", err)
	}
	var people []string
	for i := range page.Entries {
		b.Rows, people = append(b.Rows, auditRowOf(&page.Entries[i], rd.clock)), append(people, page.Entries[i].By)
	}
	b.People = pickerOf("Who", "by", b.By, people)
	if b.List.reordered() {
		b.List.onlyLatest(len(b.Rows), "change", page.Next)
		b.Rows, err = sortPage(&b.List, b.Rows, orders[auditRow]{
			"time": func(x, y auditRow) int { return x.At.At.Compare(y.At.At) },
			"who":  func(x, y auditRow) int { return strings.Compare(x.By, y.By) },
			"what": func(x, y auditRow) int { return strings.Compare(x.Did, y.Did) },
			"job":  func(x, y auditRow) int { return strings.Compare(x.Job, y.Job) },
		})
	} else {
		b.List.continues(page.Next)
	}
	return frame{Page: "audit", Title: "Audit log", Nav: "/audit", Live: "kind=audit", Body: b}, err
}

func auditRowOf(e *admin.Entry, c clock) auditRow {
	row := auditRow{At: c.moment(e.At), By: e.By, Job: e.Job}
	var r audit.Record
	if err := json.Unmarshal(e.Record, &r); err != nil {
		row.Unreadable = true
		return row
	}
	row.By, row.Role, row.Via, row.From = r.By, string(r.Role), string(r.Via), r.From
	row.Commit = r.Commit
	row.Did, row.Job, row.Run = admin.AuditWords(&r), r.Job, string(r.Run)
	if len(r.Before)+len(r.After) > 0 {
		row.Lines = changedLines(diffLines(indented(r.Before), indented(r.After)))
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
func changedLines(all []diffLine) []diffLine {
	var out []diffLine
	for _, l := range all {
		if l.Class != "" {
			out = append(out, l)
		}
	}
	return out
}
