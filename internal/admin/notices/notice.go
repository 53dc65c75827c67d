package notices

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Notice is a notice with the results of its delivery so far.
type Notice struct {
	run.Notice
	Text string `json:"text"`
	// Settled contains the last record for each target whose delivery has
	// ended.
	Settled map[string]run.Notice `json:"settled"`
}

// Join turns the records on a page of the notices topic into notices, oldest first. Each notice has a record of its own
// and one for each finished delivery, which Join puts together. It leaves out unreadable records.
func Join(entries []auditlog.Entry) []Notice {
	all := []Notice{}
	listed := map[string]bool{}                   // two servers can write the same notice about a host
	settled := map[string]map[string]run.Notice{} // by notice and target
	for _, e := range slices.Backward(entries) {
		n, err := topic.DecodeNotice(e.Record)
		if err != nil {
			continue
		}
		if settled[n.ID] == nil {
			settled[n.ID] = map[string]run.Notice{}
		}
		if n.Type != run.NoticeTold {
			settled[n.ID][n.Target] = n
		} else if !listed[n.ID] {
			all, listed[n.ID] = append(all, Notice{Notice: n, Text: run.NoticeWords(&n), Settled: settled[n.ID]}), n.AboutHost()
		}
	}
	return all
}

// WhyNotInTime says which deadline for a success a job has missed. It prefers the text of the job's notice about
// that, which also has the cause. words writes a notice as text, and missed may be nil.
func WhyNotInTime(ctx context.Context, from Reader, name string, missed *jobstate.Deadline, now time.Time, words func(*run.Notice) string) (string, error) {
	page, err := from.Notices(ctx, auditlog.Filter{Job: name, Page: paging.Page{Limit: 100}})
	if err != nil {
		return "", fmt.Errorf("reading the notices of %s: %w", name, err)
	}
	for _, n := range slices.Backward(Join(page.Entries)) {
		aboutDeadline := n.When == job.WhenNotDone || n.When == job.WhenNoSuccess
		current := missed == nil || n.Until.Equal(missed.Until)
		if aboutDeadline && current {
			n.At = instant.Latest(n.At, now) // a deadline that was at risk may have passed since
			return words(&n.Notice), nil
		}
	}
	if missed == nil {
		return "has not succeeded in time", nil
	}
	// Without a notice, it is not known whether done_by was missed or only seemed out of reach.
	return words(&run.Notice{When: job.WhenNoSuccess, Host: missed.Host, Since: missed.Success, Until: missed.Until}), nil
}
