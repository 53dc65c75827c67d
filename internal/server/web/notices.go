package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// noticeRecords is the number of records that the page reads. Each notice has one,
// and one more for each target that is done with it.
const noticeRecords = 2000

// noticesBody lists notices and the targets that they go to.
type noticesBody struct {
	Job      string
	List     listing
	Rows     []noticeRow
	Targets  []notify.Info
	Tests    bool // the reader may send tests
	Problems []problemRow
	File     string // defines the targets; empty if the reader has a scope
}

// noticeRow is a notice.
type noticeRow struct {
	At   moment
	Job  string
	Host bool   // Job names a host
	Run  run.ID // empty if the notice is not about a run
	Mark mark
	Text string
	Told []delivery
}

// delivery is the state of a notice at one target.
type delivery struct {
	Target string
	Mark   mark
	Error  string
}

func (s *Site) notices(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	b := noticesBody{Job: r.URL.Query().Get("job"), List: listingOf(r, "-time")}
	rows, more, err := s.noticeRows(ctx, rd, b.Job, noticeRecords)
	if err != nil {
		return frame{}, err
	}
	if more {
		b.List.Cut = fmt.Sprintf("Only the latest %s are listed. Filter by job, or run belfry notices, to see older ones.", counted(len(rows), "notice"))
	}
	if b.Rows, err = sortPage(&b.List, rows, orders[noticeRow]{
		"time": func(x, y noticeRow) int { return x.At.At.Compare(y.At.At) },
		"job":  func(x, y noticeRow) int { return strings.Compare(x.Job, y.Job) },
	}); err != nil {
		return frame{}, err
	}
	if s.o.Notices != nil {
		b.Targets, b.Tests = s.o.Notices.Targets(), rd.Operates()
		if access.Of(ctx).Scope.Whole() {
			b.File = s.o.Notices.File()
		}
	}
	members := s.membersDigest(ctx)
	status, err := s.o.Reader.Status(ctx)
	if err != nil {
		return frame{}, err
	}
	problems := slices.DeleteFunc(status.Problems, func(p admin.Problem) bool { return p.Check != diagnosis.NoticesCheck })
	b.Problems = s.problemRows(problems, rd, "/notices")
	return frame{Page: "notices", Title: "Notices", Nav: "/notices", Live: "kind=notice&members=" + members, Body: b}, nil
}

// noticeRows returns the latest notices of a job, or of all jobs if name is empty,
// newest first. It looks at the given number of records, and reports whether there are more.
func (s *Site) noticeRows(ctx context.Context, rd reader, name string, records int) (rows []noticeRow, more bool, err error) {
	page, err := s.o.Reader.Notices(ctx, admin.EntryFilter{Job: name, Page: admin.Page{Limit: records}})
	if err != nil {
		return nil, false, fmt.Errorf("reading the notices: %w", err)
	}
	for _, n := range slices.Backward(admin.JoinNotices(page.Entries)) {
		rows = append(rows, noticeRowOf(&n.Notice, n.Settled, rd.clock))
	}
	return rows, page.Next != "", nil
}

func noticeRowOf(n *run.Notice, settled map[string]run.Notice, c clock) noticeRow {
	row := noticeRow{At: c.moment(n.At), Job: n.Job, Host: n.AboutHost(), Run: n.Run, Mark: whenMark(n.When), Text: run.NoticeWordsWith(n, c.short)}
	for _, target := range slices.Sorted(slices.Values(n.To)) {
		one := delivery{Target: target, Mark: mark{wait, "sending"}}
		switch became := settled[target]; became.Type {
		case run.NoticeDelivered:
			one.Mark = mark{good, "delivered"}
		case run.NoticeGivenUp:
			one.Mark, one.Error = mark{bad, "not delivered"}, became.Error
		case run.NoticeTold:
		}
		row.Told = append(row.Told, one)
	}
	for _, target := range n.Muted {
		row.Told = append(row.Told, delivery{Target: target, Mark: mark{none, "muted"}})
	}
	return row
}

func (s *Site) whyNotInTime(ctx context.Context, rd reader, name string) (string, error) {
	return admin.WhyNotInTime(ctx, s.o.Reader, name, func(n *run.Notice) string { return run.NoticeWordsWith(n, rd.clock.short) })
}

// unmet returns the jobs of a status that do not succeed in time, with their notices in the reader's zone.
func (s *Site) unmet(ctx context.Context, rd reader, troubles []admin.JobTrouble) ([]problemJob, error) {
	jobs, err := s.problemJobs(ctx, rd, troubles, admin.ConditionUnmet)
	for i := 0; err == nil && i < len(jobs); i++ {
		jobs[i].Why, err = s.whyNotInTime(ctx, rd, jobs[i].Name)
	}
	return jobs, err
}

// whenMark returns the mark for the occasion of a notice.
func whenMark(w job.When) mark {
	word := strings.ReplaceAll(string(w), "_", " ")
	switch w {
	case job.WhenRecovered, job.WhenSucceeded:
		return mark{good, word}
	case job.WhenOutput:
		return mark{none, word}
	case job.WhenLate, job.WhenLong, job.WhenSkipped:
		return mark{late, word}
	case job.WhenFailed, job.WhenFailing, job.WhenMissed, job.WhenNoSuccess, job.WhenNotDone:
	}
	return mark{bad, word}
}

// testTarget sends a test to a target and shows the result.
func (s *Site) testTarget(w http.ResponseWriter, r *http.Request) {
	name := r.PostFormValue("target")
	if s.o.Notices == nil {
		s.refuse(w, r, &missingError{"This server does not deliver notices, because it was started without --notices."})
		return
	}
	f := flash{good, "Sent a test to " + name + "."}
	if err := s.o.Notices.Test(r.Context(), name); err != nil {
		f = flash{bad, "The test failed: " + err.Error() + "."}
	}
	setFlash(w, f)
	goTo(w, r, "/notices")
}

// ruleRow is a rule of a job's notify.
type ruleRow struct {
	When, To string
}

func ruleRows(rules []job.Notify) []ruleRow {
	var rows []ruleRow
	for i := range rules {
		var when []string
		for _, w := range rules[i].When {
			when = append(when, whenMark(w).Word)
		}
		rows = append(rows, ruleRow{When: strings.Join(when, ", "), To: strings.Join(rules[i].To, ", ")})
	}
	return rows
}
