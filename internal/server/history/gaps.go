package history

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// gapsTable has the time ranges for which counts may be too low, of a job or of all (""). Like
// blockedTable, it is no migration.
const gapsTable = `CREATE TABLE IF NOT EXISTS gaps (
	job TEXT NOT NULL, first INTEGER NOT NULL, last INTEGER NOT NULL, reason TEXT NOT NULL,
	PRIMARY KEY (job, first, last, reason)) WITHOUT ROWID`

// The reasons of gaps, besides those of run.Gap. The file stores these words.
const (
	gapUnread      = "unread"
	gapUncounted   = "uncounted"
	gapUnknownSkip = "unknown_skip"
	gapPruned      = "pruned"
	gapTooOld      = "too_old"
	gapRecounting  = "recounting"
)

func gapWords(reason string) string {
	switch reason {
	case gapUnread:
		return "Kafka had deleted events before this history read them"
	case gapUncounted:
		return "the history had removed runs before it kept daily totals"
	case gapUnknownSkip:
		return "an unknown number of due times was skipped"
	case gapPruned:
		return "the history has removed runs because of their number or their age"
	case gapRecounting:
		return "the history is still computing its daily totals after an upgrade"
	case gapTooOld:
		return fmt.Sprintf("daily totals are kept for %d days", admin.ReportDays)
	}
	return (&run.Gap{Reason: reason}).Words()
}

// noteGap stores a gap that includes its end.
func (w *writer) noteGap(ctx context.Context, job string, first, last time.Time, reason string) error {
	return w.exec(ctx, "INSERT OR IGNORE INTO gaps (job, first, last, reason) VALUES (?, ?, ?, ?)", job, micros(first), micros(last), reason)
}

// NoteUnreadEvents records that Kafka has deleted events since the file was last written.
func (d *DB) NoteUnreadEvents(ctx context.Context) error {
	d.folding.Lock()
	defer d.folding.Unlock()
	d.using.RLock()
	defer d.using.RUnlock()
	if d.file == nil {
		return ErrClosed
	}
	return d.file.w.noteGap(ctx, "", d.LastHeartbeat(), d.now(), gapUnread)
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
	clamp := func(at time.Time) int64 { return min(max(micros(at), micros(l.from)), micros(l.to)) }
	from, to, words := clamp(first), clamp(last.Add(time.Millisecond)), gapWords(reason)
	i := slices.IndexFunc(l.all, func(g admin.DataGap) bool { return g.Reason == words && (g.Jobs == nil) == (job == "") })
	if i < 0 {
		i, l.all = len(l.all), append(l.all, admin.DataGap{From: instant(from), To: instant(to), Reason: words})
	}
	g := &l.all[i]
	g.From, g.To = instant(min(from, micros(g.From))), instant(max(to, micros(g.To)))
	if at, listed := slices.BinarySearch(g.Jobs, job); job != "" && !listed {
		g.Jobs = slices.Insert(g.Jobs, at, job)
	}
}

// storedGaps adds the gaps in the file that wanted selects by their job, their end and their reason.
func (q *snapshot) storedGaps(l *gapList, wanted func(job string, last time.Time, reason string) bool) error {
	const query = "SELECT job, first, last, reason FROM gaps UNION ALL SELECT '', 0, n, ? FROM sums WHERE name = 'horizon'"
	return q.each(query, []any{gapUnread}, func(scan func(...any) error) error {
		var job, reason string
		var first, last int64
		if err := scan(&job, &first, &last, &reason); err != nil {
			return err
		}
		visible := job == "" || q.visibility.At(job, instant(last))
		if visible && wanted(job, instant(last), reason) {
			l.add(job, instant(first), instant(last), reason)
		}
		return nil
	})
}

// prunedGap adds the time from first on in which runs of a job were pruned, but nothing after last.
func (q *snapshot) prunedGap(l *gapList, job string, first, last time.Time) error {
	var due int64
	pruned, err := q.first("SELECT due FROM pruned WHERE job = (SELECT id FROM jobs WHERE name = ?) AND due >= ?", []any{job, micros(first)}, &due)
	if pruned {
		l.add(job, first, instant(min(due, micros(last))), gapPruned)
	}
	return err
}

// StatsGaps returns the parts of a time range for which Stats may count too few runs.
func (d *DB) StatsGaps(ctx context.Context, job, cluster string, from, to time.Time) ([]admin.DataGap, error) {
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
			return concerned && reason != gapUncounted
		})
	})
	return l.all, err
}

// agedGap adds the time before Options.KeepFor, if there were jobs then.
func (q *snapshot) agedGap(l *gapList) error {
	before := q.d.now().Add(-q.d.o.KeepFor)
	if !l.from.Before(before) {
		return nil
	}
	var existed bool
	_, err := q.first("SELECT EXISTS (SELECT 1 FROM totals WHERE day <= ?1) OR EXISTS (SELECT 1 FROM definitions WHERE applied < ?2)",
		[]any{dayOf(before), micros(before)}, &existed)
	if existed {
		l.add("", l.from, before, gapPruned)
	}
	return err
}
