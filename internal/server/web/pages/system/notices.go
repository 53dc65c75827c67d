package system

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/notify"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// noticeRecords is the number of records that the page reads. Each notice has one,
// and one more for each target that is done with it.
const noticeRecords = 2000

// noticesBody lists notices and the targets that they go to.
type noticesBody struct {
	Job      string
	List     listing.List
	Rows     []summary.Notice
	Targets  []notify.Info
	Tests    bool // the reader may send tests
	Problems []forms.ProblemRow
	File     string // defines the targets; empty if the reader has a scope
}

// NoticeLog lists the latest notices, and their targets.
func (s Pages) NoticeLog(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	b := noticesBody{Job: r.URL.Query().Get("job"), List: listing.Of(r, "-time")}
	rows, more, err := summary.Notices(ctx, s.Env, rd, b.Job, noticeRecords)
	if err != nil {
		return site.Frame{}, err
	}
	if more {
		b.List.Cut = fmt.Sprintf("Only the latest %s are listed. Filter by job, or run belfry notices, to see older ones.", view.Counted(len(rows), "notice"))
	}
	if b.Rows, err = listing.SortPage(&b.List, rows, listing.Orders[summary.Notice]{
		"time": func(x, y summary.Notice) int { return x.At.At.Compare(y.At.At) },
		"job":  func(x, y summary.Notice) int { return strings.Compare(x.Job, y.Job) },
	}); err != nil {
		return site.Frame{}, err
	}
	if s.Notices != nil {
		b.Targets, b.Tests = s.Notices.Targets(), rd.Operates()
		if access.Of(ctx).Scope.Whole() {
			b.File = s.Notices.File()
		}
	}
	members := s.MembersDigest(ctx)
	current, err := s.Reader.Status(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	current.Problems = slices.DeleteFunc(current.Problems, func(p status.Problem) bool { return p.Check != diagnosis.NoticesCheck })
	b.Problems = forms.ProblemRows(s.Env, &current, rd, "/notices")
	return site.Frame{Page: "notices", Title: "Notices", Nav: "/notices", Live: "kind=notice&members=" + members, Body: b}, nil
}

// TestTarget sends a test to a target and shows the result.
func (s Pages) TestTarget(w http.ResponseWriter, r *http.Request) {
	name := r.PostFormValue("target")
	if s.Notices == nil {
		s.Refuse(w, r, site.NotFound("This server does not deliver notices, because it was started without --notices."))
		return
	}
	if s.Direct == nil {
		s.Refuse(w, r, site.NotFound("This server is read-only."))
		return
	}
	f := site.Flash{Tone: view.Good, Text: "Sent a test to " + name + "."}
	log := notices.TestLog{Topics: s.Direct.Topics, Who: s.ReaderOf(r).Author(), Target: name}
	err := s.Notices.AuditedTest(r.Context(), name, func() error { return log.Begin(r.Context()) })
	log.End(r.Context(), err)
	if err != nil {
		f = site.Flash{Tone: view.Bad, Text: "The test failed: " + err.Error() + "."}
	}
	site.Changed(w) // a test that has failed may still have arrived
	site.SetFlash(w, f)
	site.GoTo(w, r, "/notices")
}
