package read

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

const (
	// promptEnd is how soon after their due times most runs have succeeded. Those are found by their due time,
	// and all others in the index runs_late. endsLate is the condition of that index, and has the same time.
	promptEnd = 10 * time.Minute
	endsLate  = "(state <> 5 OR ended > due + 600000000)"
)

// Runs implements admin.Reader, like Run.
func (d *Reader) Runs(ctx context.Context, f runs.Filter) (runs.List, error) {
	list, _, err := d.RunsIfKept(ctx, f)
	return list, err
}

// RunsIfKept is like Runs. complete is false if a run that was pruned could be part of the answer.
func (d *Reader) RunsIfKept(ctx context.Context, f runs.Filter) (list runs.List, complete bool, err error) {
	selection, err := runs.NewSelection(ctx, d.Jobs, f)
	if err != nil {
		return list, false, err
	}
	err = d.view(ctx, func(q *snapshot) {
		l := &runLister{snapshot: q, f: &f, selection: &selection}
		l.findJobs()
		list = l.list()
		complete = l.complete()
	})
	return list, complete, err
}

// RunsBefore implements runs.HistoryReader.
func (d *Reader) RunsBefore(ctx context.Context, f runs.Filter, before topic.Position) (runs.List, bool, error) {
	knowsEvents, err := view(ctx, d, func(q *snapshot) bool {
		next := q.Query("SELECT next FROM offsets WHERE topic = ? AND partition = ?", before.Topic, before.Partition).Int()
		unread := &gapList{from: f.DueFrom, to: d.o.Now()} // a due time may have been repeated long after
		q.storedGaps(unread, func(_ string, _ time.Time, reason string) bool {
			return reason == model.GapUnread || reason == model.GapUncounted
		})
		return next >= before.Offset && len(unread.all) == 0 && q.visibility.seesAllDueAt(f.Job, model.Micros(f.DueFrom))
	})
	if err != nil {
		return runs.List{}, false, err
	}
	list, kept, err := d.RunsIfKept(ctx, f)
	return list, knowsEvents && kept && err == nil, err
}

// runLister passes the candidates for a list to its selection.
type runLister struct {
	*snapshot
	f         *runs.Filter
	selection *runs.Selection
	jobs      []int64 // the wanted ones; nil for all
}

func (l *runLister) findJobs() {
	where := &conditions{}
	if names, listed := l.selection.JobNames(); listed {
		where.and("name IN (SELECT value FROM json_each(?))", model.JSONText(names))
	} else if len(l.f.Jobs.Names) == 0 {
		return
	}
	l.everVisible(where, "name")
	l.jobs = []int64{}
	var id int64
	var name string
	for range l.Query("SELECT id, name FROM jobs WHERE "+where.String(), where.args...).Rows(&id, &name) {
		if l.selection.WantsJob(name) {
			l.jobs = append(l.jobs, id)
		}
	}
}

func (l *runLister) list() runs.List {
	for _, scan := range l.scans(l.f) {
		for r := range l.candidates(scan, l.f) {
			if r.Due.Before(l.selection.Cutoff()) {
				break
			}
			l.selection.Add(r)
		}
	}
	list := l.selection.List()
	list.Known = list.Known || l.coversAnyRun()
	return list
}

func (l *runLister) coversAnyRun() bool {
	all := &runs.Filter{Since: l.f.Since, Host: runs.AllHosts}
	for _, scan := range l.scans(all) {
		for r := range l.candidates(scan, all) {
			if l.selection.Covers(r) {
				return true
			}
		}
	}
	return false
}

// scans returns index scans that together have every run with an event since f.Since, each once.
func (l *runLister) scans(f *runs.Filter) []indexScan {
	scans, edge := scansFor(l.jobs, f), model.Micros(f.Since.Add(-promptEnd))
	for _, scan := range scans {
		scan.where.and("r.due >= ?", edge)
	}
	// A run that has not succeeded can be discarded or marked long after its end.
	late := condition(endsLate+" AND r.due < ? AND (r.state <> 5 OR r.ended >= ?)", edge, model.Micros(f.Since))
	return append(scans, indexScan{"runs_late", late})
}

// candidates yields the visible runs of the wanted jobs in a scan that may match f, latest due time first.
func (l *runLister) candidates(scan indexScan, f *runs.Filter) iter.Seq[*ledger.Run] {
	where := scan.where
	if l.jobs != nil {
		where.and("+r.job IN (SELECT value FROM json_each(?))", model.JSONText(l.jobs))
	}
	l.everVisible(where, "j.name")
	if !f.DueFrom.IsZero() {
		where.and("r.due >= ?", model.Micros(f.DueFrom))
	}
	if !f.DueBefore.IsZero() {
		where.and("r.due <= ?", model.Micros(f.DueBefore))
	}
	if f.After != nil {
		where.and("r.due <= ?", model.Micros(f.After.Due))
	}
	narrow(where, f)
	return func(yield func(*ledger.Run) bool) {
		for row := range l.RunRows(scan.index, where.String()+" ORDER BY r.due DESC", where.args...) {
			if row.IsSkip || !topic.MayContain(row.Body, f.TimerKey) {
				continue
			}
			if r := l.visibleRun(row); r != nil && !yield(r) {
				return
			}
		}
	}
}

// complete reports whether no pruned run can be part of the answer.
func (l *runLister) complete() bool {
	jobs := l.jobs
	if jobs == nil {
		jobs = []int64{0}
	}
	f, earliest := l.f, l.selection.EarliestDue()
	onlyUnfinished := len(f.States) > 0 && !slices.ContainsFunc(runs.CandidateStates(f.States), run.State.Final)
	if onlyUnfinished {
		return true
	}
	lacking := l.Query("SELECT count(*) FROM pruned WHERE job IN (SELECT value FROM json_each(?)) AND due >= ? AND updated >= ?",
		model.JSONText(jobs), model.Micros(earliest), model.Micros(f.Since)).Int()
	return lacking == 0
}

// Skips implements runs.HistoryReader.
func (d *Reader) Skips(ctx context.Context, job string, from, to time.Time) ([]ledger.Skip, error) {
	return view(ctx, d, func(q *snapshot) (skips []ledger.Skip) {
		for row := range q.RunRows("", "j.name = ? AND r.count IS NOT NULL AND r.due <= ? ORDER BY r.due", job, model.Micros(to)) {
			if s := q.SkipOf(row); !s.Through.Before(from) && q.visibility.Skip(s) {
				skips = append(skips, *s)
			}
		}
		return skips
	})
}
