package read

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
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
		return fmt.Sprintf("daily totals are kept for %d days", admin.ReportDays)
	}
	return (&run.Gap{Reason: reason}).Words()
}

// gapList collects the gaps within a time range, one for each reason.
type gapList struct {
	from, to time.Time
	all      []admin.DataGap
}

// add adds a gap that includes its end, of a job or of all ("").
func (l *gapList) add(job string, first, last time.Time, reason string) {
	if last.Before(l.from) || !first.Before(l.to) {
		return
	}
	clamp := func(at time.Time) int64 { return min(max(model.Micros(at), model.Micros(l.from)), model.Micros(l.to)) }
	from, to, words := clamp(first), clamp(last.Add(time.Millisecond)), gapWords(reason)
	i := slices.IndexFunc(l.all, func(g admin.DataGap) bool { return g.Reason == words && (g.Jobs == nil) == (job == "") })
	if i < 0 {
		i, l.all = len(l.all), append(l.all, admin.DataGap{From: model.Instant(from), To: model.Instant(to), Reason: words})
	}
	g := &l.all[i]
	g.From, g.To = model.Instant(min(from, model.Micros(g.From))), model.Instant(max(to, model.Micros(g.To)))
	if at, listed := slices.BinarySearch(g.Jobs, job); job != "" && !listed {
		g.Jobs = slices.Insert(g.Jobs, at, job)
	}
}

// storedGaps adds the gaps in the file that wanted selects by their job, their end and their reason.
func (q *snapshot) storedGaps(l *gapList, wanted func(job string, last time.Time, reason string) bool) error {
	const query = "SELECT job, first, last, reason FROM gaps UNION ALL SELECT '', 0, n, ? FROM sums WHERE name = 'horizon'"
	return q.each(query, []any{model.GapUnread}, func(scan func(...any) error) error {
		var job, reason string
		var first, last int64
		if err := scan(&job, &first, &last, &reason); err != nil {
			return err
		}
		visible := job == "" || q.visibility.At(job, model.Instant(last))
		if visible && wanted(job, model.Instant(last), reason) {
			l.add(job, model.Instant(first), model.Instant(last), reason)
		}
		return nil
	})
}

// prunedGap adds the time from first on in which runs of a job were pruned, but nothing after last.
func (q *snapshot) prunedGap(l *gapList, job string, first, last time.Time) error {
	var due int64
	pruned, err := q.first("SELECT due FROM pruned WHERE job = (SELECT id FROM jobs WHERE name = ?) AND due >= ?", []any{job, model.Micros(first)}, &due)
	if pruned {
		l.add(job, first, model.Instant(min(due, model.Micros(last))), model.GapPruned)
	}
	return err
}

// StatsGaps returns the parts of a time range for which Stats may count too few runs.
func (d *Reader) StatsGaps(ctx context.Context, job, cluster string, from, to time.Time) ([]admin.DataGap, error) {
	l := &gapList{from: from, to: to}
	err := d.view(ctx, func(q *snapshot) error {
		if job != "" || !q.countsVisible(cluster) {
			for _, name := range q.jobsNamed(job) {
				if err := q.prunedGap(l, name, from, to); err != nil {
					return err
				}
			}
		}
		if err := q.agedGap(l); err != nil {
			return err
		}
		return q.storedGaps(l, func(of string, _ time.Time, reason string) bool {
			concerned := of == "" || job == "" || of == job
			return concerned && reason != model.GapUncounted
		})
	})
	return l.all, err
}

// agedGap adds the time before Options.KeepFor, if there were jobs then.
func (q *snapshot) agedGap(l *gapList) error {
	before := q.d.o.Now().Add(-q.d.o.KeepFor)
	if !l.from.Before(before) {
		return nil
	}
	var existed bool
	_, err := q.first("SELECT EXISTS (SELECT 1 FROM totals WHERE day <= ?1) OR EXISTS (SELECT 1 FROM definitions WHERE applied < ?2)",
		[]any{model.DayOf(before), model.Micros(before)}, &existed)
	if existed {
		l.add("", l.from, before, model.GapPruned)
	}
	return err
}
