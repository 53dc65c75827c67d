package system

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// membersBody is the schedulers and workers.
type membersBody struct {
	Schedulers []memberRow
	Workers    []memberRow
	Idle       []memberRow // the healthy workers of clusters without jobs
	Warnings   []string
	Drained    []forms.Advice
}

// memberRow is a member.
type memberRow struct {
	ID, Host, Version string
	Mark              view.Mark
	Heartbeat, Since  view.Moment
	Zones             string
	Shards            string
	Count             int // of the shards
	Cluster           string
	Runs              charts.Meter
	Retries           charts.Meter
	Heavy, Calls      string // if such runs are started, or the worker has call slots
	Executors, Labels string
	Held, Started     int
	Full              bool
}

// rank puts full workers first.
func (r *memberRow) rank() int {
	if r.Full {
		return 1
	}
	return 0
}

// Members lists the workers and schedulers.
func (s Pages) Members(ctx context.Context, _ *http.Request, rd site.Reader) (site.Frame, error) {
	all, err := s.Reader.Members(ctx, members.Filter{All: true})
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the members: %w", err)
	}
	all.Members, err = s.withoutRemoved(ctx, all.Members)
	if err != nil {
		return site.Frame{}, err
	}
	b := membersBody{Drained: forms.DrainNotes(s.Env, all.Drained, rd, "/members")}
	for i := range all.Members {
		m := new(all.Members[i])
		row := memberRow{
			ID: m.ID, Host: m.Host, Version: m.Version, Mark: view.MemberMark(m.Status), Heartbeat: rd.Clock.Moment(m.HeardAt()), Since: rd.Clock.Moment(m.StartedAt), Zones: m.Zones,
		}
		if m.Role == member.RoleScheduler {
			row.Shards, row.Count = ranges(m.Shards), len(m.Shards)
			b.Schedulers = append(b.Schedulers, row)
			continue
		}
		row.Cluster, row.Held, row.Started = m.Cluster, m.Staged()+m.Claims.Unlisted, m.Running()
		if m.Status == member.StatusLeft || !m.TakesRuns() { // it offers no slots, though they are not busy
			for _, slots := range []*member.Slots{&m.Runs, &m.Retries, &m.Heavy, &m.Calls} {
				slots.Free = slots.Total
			}
			m.Runs.Free = max(0, m.Runs.Total-m.Running())
		}
		row.Mark, row.Full = view.WorkerMark(m), members.Full(m)
		row.Runs = charts.MeterOf(m.Runs.Total-m.Runs.Free, m.Runs.Total, fmt.Sprintf("%d of %s taken", m.Runs.Total-m.Runs.Free, view.Counted(m.Runs.Total, "slot")))
		row.Retries = charts.MeterOf(m.Retries.Total-m.Retries.Free, m.Retries.Total, fmt.Sprintf("%d of %s for retries taken", m.Retries.Total-m.Retries.Free, view.Counted(m.Retries.Total, "slot")))
		if taken := m.Heavy.Total - m.Heavy.Free; taken > 0 {
			row.Heavy = fmt.Sprintf("and %d of %d heavy", taken, m.Heavy.Total)
		}
		if taken := m.Calls.Total - m.Calls.Free; taken > 0 {
			row.Calls = fmt.Sprintf("and %d of %d slots for HTTP, Kafka and Kubernetes jobs", taken, m.Calls.Total)
		}
		row.Executors = strings.ReplaceAll(m.ExecutorList(), ",", ", ")
		row.Labels = strings.ReplaceAll(string(member.NewSelector(m.Labels)), ",", ", ")
		b.Workers = append(b.Workers, row)
	}
	slices.SortStableFunc(b.Workers, func(x, y memberRow) int { return cmp.Compare(y.rank(), x.rank()) })
	if err := s.foldIdle(ctx, &b); err != nil {
		return site.Frame{}, err
	}
	if len(all.Unowned) > 0 {
		b.Warnings = append(b.Warnings, fmt.Sprintf("Some jobs do not run, because no live scheduler owns their shards (%s). Start a scheduler.", ranges(all.Unowned)))
	}
	for _, c := range all.Closed {
		b.Warnings = append(b.Warnings, fmt.Sprintf("Runs of %s are waiting: %s (reported by %s).", c.Cluster, run.Words(c.Reason), c.By))
	}
	if len(all.Zones) > 1 {
		b.Warnings = append(b.Warnings, "Schedulers and workers use different time zone data ("+strings.Join(all.Zones, ", ")+"). Jobs may run at different times after a failover. Upgrade all of them to the same release.")
	}
	return site.Frame{Page: "members", Title: "Workers and schedulers", Nav: "/members", Live: "kind=member", Poll: 10, Body: b}, nil
}

// withoutRemoved leaves out the hosts that were removed, and have not joined again. Their heartbeats are kept for a while.
func (s Pages) withoutRemoved(ctx context.Context, members []member.Listed) ([]member.Listed, error) {
	isDown := func(m member.Listed) bool { return m.Role == member.RoleWorker && m.Status != member.StatusLive }
	if !slices.ContainsFunc(members, isDown) {
		return members, nil
	}
	removedAt, err := s.removals(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(members, func(m member.Listed) bool { return isDown(m) && removedAt[m.ID].After(m.StartedAt) }), nil
}

// removals returns when hosts were removed, by name. It leaves out those that have joined again.
func (s Pages) removals(ctx context.Context) (map[string]time.Time, error) {
	page, err := s.Reader.Audit(ctx, auditlog.Filter{HostChanges: true, Page: paging.Page{Limit: listing.SortedRows}})
	if err != nil {
		return nil, fmt.Errorf("reading which hosts were removed: %w", err)
	}
	removedAt := map[string]time.Time{}
	for _, e := range slices.Backward(page.Entries) {
		r, _ := topic.DecodeAudit(e.Record) // an unreadable record names no host
		if r.Action == audit.HostRemove {
			removedAt[auditlog.NameIn(r.Before)] = r.At
		} else {
			delete(removedAt, auditlog.NameIn(r.After))
		}
	}
	return removedAt, nil
}

// foldIdle moves the workers that have nothing to do out of the way, unless that would leave none.
func (s Pages) foldIdle(ctx context.Context, b *membersBody) error {
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return err
	}
	var used, idle []memberRow
	for _, w := range b.Workers {
		if w.Mark.Tone == view.Good && w.Started == 0 && !ahead.HasJobsIn(w.Cluster) {
			idle = append(idle, w)
		} else {
			used = append(used, w)
		}
	}
	if len(used) > 0 {
		b.Workers, b.Idle = used, idle
	}
	return nil
}

// ranges writes numbers as "0–3, 5".
func ranges(numbers []int32) string {
	sorted := slices.Sorted(slices.Values(numbers))
	var parts []string
	for i := 0; i < len(sorted); {
		k := i
		for k+1 < len(sorted) && sorted[k+1] == sorted[k]+1 {
			k++
		}
		if k == i {
			parts = append(parts, fmt.Sprint(sorted[i]))
		} else {
			parts = append(parts, fmt.Sprintf("%d–%d", sorted[i], sorted[k]))
		}
		i = k + 1
	}
	return strings.Join(parts, ", ")
}
