package summary

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Notice is a notice.
type Notice struct {
	At   view.Moment
	Job  string
	Host bool   // Job names a host
	Run  run.ID // empty if the notice is not about a run
	Mark view.Mark
	Text string
	Told []delivery
}

// delivery is the state of a notice at one target.
type delivery struct {
	Target string
	Mark   view.Mark
	Error  string
}

// Notices returns the latest notices of the jobs that name selects, as in Env.JobName,
// newest first. It looks at the given number of records, and reports whether there are more.
func Notices(ctx context.Context, s *site.Env, rd site.Reader, name string, records int) (rows []Notice, more bool, err error) {
	name, part, err := s.JobName(ctx, name)
	if err != nil {
		return nil, false, err
	}
	page, err := s.Reader.Notices(ctx, auditlog.Filter{Job: name, JobPart: part, Page: paging.Page{Limit: records}})
	if err != nil {
		return nil, false, fmt.Errorf("reading the notices: %w", err)
	}
	for _, n := range slices.Backward(notices.Join(page.Entries)) {
		rows = append(rows, noticeRowOf(&n.Notice, n.Settled, rd.Clock))
	}
	return rows, page.Next != "", nil
}

func noticeRowOf(n *run.Notice, settled map[string]run.Notice, c view.Clock) Notice {
	row := Notice{At: c.Moment(n.At), Job: n.Job, Host: n.AboutHost(), Run: n.Run, Mark: WhenMark(n.When), Text: run.NoticeWordsWith(n, c.Short)}
	if len(n.Missing) > 0 {
		row.Mark.Tone = view.Late
	}
	for _, target := range slices.Sorted(slices.Values(n.To)) {
		one := delivery{Target: target, Mark: view.Mark{Tone: view.Wait, Word: "sending"}}
		switch became := settled[target]; became.Type {
		case run.NoticeDelivered:
			one.Mark = view.Mark{Tone: view.Good, Word: "delivered"}
		case run.NoticeGivenUp:
			one.Mark, one.Error = view.Mark{Tone: view.Bad, Word: "not delivered"}, became.Error
		case run.NoticeTold:
		}
		row.Told = append(row.Told, one)
	}
	for _, target := range n.Muted {
		row.Told = append(row.Told, delivery{Target: target, Mark: view.Mark{Tone: view.Neutral, Word: "muted"}})
	}
	return row
}

// WhyNotInTime says which deadline a job has missed, in the reader's zone.
func WhyNotInTime(ctx context.Context, s *site.Env, rd site.Reader, name string, missed *jobstate.Deadline) (string, error) {
	return notices.WhyNotInTime(ctx, s.Reader, name, missed, rd.Clock.Now, func(n *run.Notice) string { return run.NoticeWordsWith(n, rd.Clock.Short) })
}

// WhenMark returns the mark for the occasion of a notice.
func WhenMark(w job.When) view.Mark {
	word := strings.ReplaceAll(string(w), "_", " ")
	switch w {
	case job.WhenRecovered, job.WhenSucceeded:
		return view.Mark{Tone: view.Good, Word: word}
	case job.WhenOutput:
		return view.Mark{Tone: view.Neutral, Word: word}
	case job.WhenLate, job.WhenLong, job.WhenSkipped, job.WhenStalled:
		return view.Mark{Tone: view.Late, Word: word}
	case job.WhenFailed, job.WhenFailing, job.WhenMissed, job.WhenNoSuccess, job.WhenNotDone:
	}
	return view.Mark{Tone: view.Bad, Word: word}
}
