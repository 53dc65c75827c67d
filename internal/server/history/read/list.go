package read

import (
	"context"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

const (
	// promptEnd is how soon after their due times most runs have succeeded. Those are found by their due time,
	// and all others in the index runs_late. endsLate is the condition of that index, and has the same time.
	promptEnd = 10 * time.Minute
	endsLate  = "(state <> 5 OR ended > due + 600000000)"

	// maxJobScans is for how many jobs a list scans the runs of each, and not those of all jobs.
	maxJobScans = 100
)

// Runs implements admin.Reader, like Run.
func (d *Reader) Runs(ctx context.Context, f admin.RunFilter) (admin.RunList, error) {
	list, _, err := d.RunsIfKept(ctx, f)
	return list, err
}

// RunsIfKept is like Runs. complete is false if a run that was pruned could be part of the answer.
func (d *Reader) RunsIfKept(ctx context.Context, f admin.RunFilter) (list admin.RunList, complete bool, err error) {
	selection, err := admin.NewRunSelection(ctx, d, f)
	if err != nil {
		return list, false, err
	}
	err = d.view(ctx, func(q *snapshot) error {
		l := &runLister{snapshot: q, f: &f, selection: &selection}
		if err := l.findJobs(); err != nil {
			return err
		}
		if list, err = l.list(); err != nil {
			return err
		}
		complete, err = l.complete()
		return err
	})
	return list, complete, err
}

// runLister passes the candidates for a list to its selection.
type runLister struct {
	*snapshot
	f         *admin.RunFilter
	selection *admin.RunSelection
	jobs      []int64 // the wanted ones; nil for all
}

func (l *runLister) findJobs() error {
	where := &conditions{}
	if names, listed := l.selection.JobNames(); listed {
		where.and("name IN (SELECT value FROM json_each(?))", model.JSONText(names))
	} else if len(l.f.Jobs.Names) == 0 {
		return nil
	}
	l.everVisible(where, "name")
	l.jobs = []int64{}
	return l.each("SELECT id, name FROM jobs WHERE "+where.String(), where.args, func(scan func(...any) error) error {
		var id int64
		var name string
		err := scan(&id, &name)
		if l.selection.WantsJob(name) {
			l.jobs = append(l.jobs, id)
		}
		return err
	})
}

func (l *runLister) list() (admin.RunList, error) {
	var cutoff time.Time
	err := l.scan(l.f, func(r *ledger.Run) error {
		if r.Due.Before(cutoff) {
			return errEnough
		}
		l.selection.Add(r)
		cutoff = l.selection.Cutoff()
		return nil
	})
	list := l.selection.List()
	if err != nil || list.Known {
		return list, err
	}
	err = l.scan(&admin.RunFilter{Since: l.f.Since, Host: admin.AllHosts}, func(r *ledger.Run) error {
		list.Known = list.Known || l.selection.Covers(r)
		if list.Known {
			return errEnough
		}
		return nil
	})
	return list, err
}

// scan calls each for the visible runs of the wanted jobs that may match f. They come from several index
// scans, latest due time first in each. errEnough only ends the current one.
func (l *runLister) scan(f *admin.RunFilter, each func(*ledger.Run) error) error {
	for _, way := range l.scans(f) {
		where := &way.where
		l.narrow(where, f)
		from := "runs r INDEXED BY " + way.index + " CROSS" // SQLite must begin with the index, which has the order
		err := l.eachRunFrom(from, where.String()+" ORDER BY r.due DESC", where.args, func(r *ledger.Run) error {
			if !l.visibility.Run(r) {
				return nil
			}
			l.visibility.Conceal(r)
			return each(r)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// scans returns index scans that together have every run with an event since f.Since, each once.
func (l *runLister) scans(f *admin.RunFilter) (ways []indexScan) {
	edge := model.Micros(f.Since.Add(-promptEnd))
	add := func(index, condition string, args ...any) {
		way := indexScan{index: index}
		way.where.and(condition, args...)
		ways = append(ways, way)
	}
	switch {
	case l.jobs != nil && len(l.jobs) <= maxJobScans:
		for _, id := range l.jobs {
			add("runs_job", "r.job = ? AND r.due >= ?", id, edge)
		}
	case f.WantsState(run.StateSucceeded):
		add("runs_due", "r.due >= ?", edge)
	default:
		for _, s := range slices.Compact(slices.Sorted(slices.Values(admin.CandidateStates(f.States)))) {
			add("runs_state", "r.state = ? AND r.state <> 5 AND r.due >= ?", model.StateColumn(s), edge)
		}
	}
	// A run that has not succeeded can be discarded or marked long after its end.
	add("runs_late", endsLate+" AND r.due < ? AND (r.state <> 5 OR r.ended >= ?)", edge, model.Micros(f.Since))
	return ways
}

// narrow adds conditions that all runs of f meet, so that few others are unpacked.
func (l *runLister) narrow(where *conditions, f *admin.RunFilter) {
	if l.jobs != nil {
		where.and("+r.job IN (SELECT value FROM json_each(?))", model.JSONText(l.jobs))
	}
	l.everVisible(where, "j.name")
	if len(f.States) > 0 {
		inStates(where, f.States)
	}
	if !f.DueFrom.IsZero() {
		where.and("r.due >= ?", model.Micros(f.DueFrom))
	}
	if !f.DueBefore.IsZero() {
		where.and("r.due <= ?", model.Micros(f.DueBefore))
	}
	if f.After != nil {
		where.and("r.due <= ?", model.Micros(f.After.Due))
	}
	search := RunSearch{Cluster: f.Cluster, Worker: f.Worker, Trigger: f.Trigger, ExitCode: f.ExitCode, TimerKey: f.TimerKey}
	switch {
	case f.Host == admin.AllHosts:
	case f.Host != "":
		search.Host = f.Host
	case !admin.SelectsByAttempt(f.States):
		where.and(model.NotChild)
	}
	search.more(where)
}

// complete reports whether no pruned run can be part of the answer.
func (l *runLister) complete() (bool, error) {
	jobs := l.jobs
	if jobs == nil {
		jobs = []int64{0}
	}
	f, earliest := l.f, l.selection.EarliestDue()
	onlyUnfinished := len(f.States) > 0 && !slices.ContainsFunc(admin.CandidateStates(f.States), run.State.Final)
	if onlyUnfinished {
		return true, nil
	}
	var job int64
	lacking, err := l.first("SELECT job FROM pruned WHERE job IN (SELECT value FROM json_each(?)) AND due >= ? AND updated >= ?",
		[]any{model.JSONText(jobs), model.Micros(earliest), model.Micros(f.Since)}, &job)
	return !lacking, err
}

// Skips implements query.HistoryReader.
func (d *Reader) Skips(ctx context.Context, job string, from, to time.Time) (skips []ledger.Skip, err error) {
	const ofJob = "SELECT r.body FROM runs r JOIN jobs j ON j.id = r.job WHERE j.name = ? AND r.count IS NOT NULL AND r.due <= ? ORDER BY r.due"
	err = d.view(ctx, func(q *snapshot) error {
		return q.each(ofJob, []any{job, model.Micros(to)}, func(scan func(...any) error) error {
			var body []byte
			if err := scan(&body); err != nil {
				return err
			}
			s := ledger.Skip{Job: job}
			if err := d.packer.UnpackSkip(body, &s); err != nil {
				return err
			}
			if !s.Through.Before(from) && q.visibility.Skip(&s) {
				skips = append(skips, s)
			}
			return nil
		})
	})
	return skips, err
}
