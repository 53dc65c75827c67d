package read

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

func gapWords(reason string) string {
	switch reason {
	case model.GapUnread:
		return "Kafka had deleted events before this history read them"
	case model.GapUncounted:
		return "the history had removed runs before it kept daily totals"
	case model.GapUnknownSkip:
		return "an unknown number of due times was skipped"
	case model.GapPruned:
		return "the history has removed runs because of their number or their age"
	case model.GapRecounting:
		return "the history is still computing its daily totals after an upgrade"
	case model.GapTooOld:
		return fmt.Sprintf("daily totals are kept for %d days", reports.KeptDays)
	}
	return (&run.Gap{Reason: reason}).Words()
}

// gapList collects the gaps within a time range, one for each reason.
type gapList struct {
	from, to time.Time
	all      []reports.DataGap
}

// add adds a gap that includes its end, of a job or of all ("").
func (l *gapList) add(job string, first, last time.Time, reason string) {
	if last.Before(l.from) || !first.Before(l.to) {
		return
	}
	clamp := func(at time.Time) int64 { return min(max(model.Micros(at), model.Micros(l.from)), model.Micros(l.to)) }
	from, to, words := clamp(first), clamp(last.Add(time.Millisecond)), gapWords(reason)
	i := slices.IndexFunc(l.all, func(g reports.DataGap) bool { return g.Reason == words && (g.Jobs == nil) == (job == "") })
	if i < 0 {
		i, l.all = len(l.all), append(l.all, reports.DataGap{From: model.Instant(from), To: model.Instant(to), Reason: words})
	}
	g := &l.all[i]
	g.From, g.To = model.Instant(min(from, model.Micros(g.From))), model.Instant(max(to, model.Micros(g.To)))
	if at, listed := slices.BinarySearch(g.Jobs, job); job != "" && !listed {
		g.Jobs = slices.Insert(g.Jobs, at, job)
	}
}

// storedGaps adds the gaps in the file that wanted selects by their job, their end and their reason.
func (q *snapshot) storedGaps(l *gapList, wanted func(job string, last time.Time, reason string) bool) {
	const query = "SELECT job, first, last, reason FROM gaps UNION ALL SELECT '', 0, n, ? FROM sums WHERE name = 'horizon'"
	var job, reason string
	var first, last int64
	for range q.Query(query, model.GapUnread).Rows(&job, &first, &last, &reason) {
		visible := job == "" || q.visibility.At(job, model.Instant(last))
		if visible && wanted(job, model.Instant(last), reason) {
			l.add(job, model.Instant(first), model.Instant(last), reason)
		}
	}
}

// prunedGap adds the time from first on in which runs of a job were pruned, but nothing after last.
func (q *snapshot) prunedGap(l *gapList, job string, first, last time.Time) {
	var due int64
	pruned := q.Query("SELECT due FROM pruned WHERE job = (SELECT id FROM jobs WHERE name = ?) AND due >= ?", job, model.Micros(first)).First(&due)
	if pruned {
		l.add(job, first, model.Instant(min(due, model.Micros(last))), model.GapPruned)
	}
}

// StatsGaps returns the parts of a time range for which Stats may count too few runs.
func (d *Reader) StatsGaps(ctx context.Context, job, cluster string, from, to time.Time) ([]reports.DataGap, error) {
	return view(ctx, d, func(q *snapshot) []reports.DataGap {
		l := &gapList{from: from, to: to}
		if job != "" || !q.countsVisible(cluster) {
			for _, name := range q.jobsNamed(job) {
				q.prunedGap(l, name, from, to)
			}
		}
		q.agedGap(l)
		q.storedGaps(l, func(of string, _ time.Time, reason string) bool {
			concerned := of == "" || job == "" || of == job
			return concerned && reason != model.GapUncounted
		})
		return l.all
	})
}

// agedGap adds the time before Options.KeepFor, if there were jobs then.
func (q *snapshot) agedGap(l *gapList) {
	before := q.d.o.Now().Add(-q.d.o.KeepFor)
	if !l.from.Before(before) {
		return
	}
	const existed = "SELECT EXISTS (SELECT 1 FROM totals WHERE day <= ?) OR EXISTS (SELECT 1 FROM definitions WHERE applied < ?)"
	if q.Query(existed, model.DayOf(before), model.Micros(before)).Int() > 0 {
		l.add("", l.from, before, model.GapPruned)
	}
}
