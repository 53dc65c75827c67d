package dead

import (
	"context"
	"errors"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// Selector selects dead letters by the words of a command line.
type Selector struct {
	// Requeue says that the letters are to be requeued, not discarded.
	Requeue bool
	// ResendTimers lets the name of a job also requeue its refused and deleted timers.
	ResendTimers bool
}

// Selects reports whether an argument of a command, which is a job's name or a pattern, selects an open letter. No
// pattern requeues timers that never fired, because they may have been deleted on purpose.
func (s Selector) Selects(arg string, l *Letter) bool {
	switch {
	case !l.Open():
		return false
	case l.Run == nil && s.Requeue:
		return s.ResendTimers && arg == l.Job
	case l.Job == "":
		return arg == "*"
	}
	return arg == "*" || jobs.MatchName(arg, l.Job)
}

// LeftOut counts the open letters of a job that its name does not select, such as
// those of timers, so that a command can say that they remain.
func (s Selector) LeftOut(name string, all []Request) (n int) {
	for i := range all {
		if l := all[i].Letter; l.Job == name && l.Open() && !s.Selects(name, l) {
			n++
		}
	}
	return n
}

// LetterNamed decides whether an argument of a command means one letter or jobs. It returns the letter's
// Name, or "" for a job or a pattern. Eight or more characters of an ID mean a run first, and anything else
// a job first. If it is neither, the error is a *runs.NotFoundError.
func LetterNamed(ctx context.Context, from jobs.Reader, all []Request, arg string) (string, error) {
	if jobs.IsPattern(arg) {
		return "", nil
	}
	listed := make([]ledger.Run, len(all))
	for i := range all {
		l := all[i].Letter
		if l.ID == arg {
			return l.Name(), nil
		}
		listed[i].Job = l.Job
		if l.Run != nil {
			listed[i].ID, listed[i].Due = l.Run.ID, l.Run.Due
		}
	}
	only, err := runs.Only(arg, listed)
	if !errors.As(err, new(*runs.NotFoundError)) && runs.MayBeID(arg) {
		return string(only.ID), err
	}
	if slices.ContainsFunc(listed, func(r ledger.Run) bool { return r.Job == arg }) {
		return "", nil
	}
	if _, missing := from.Job(ctx, arg); missing == nil {
		return "", nil
	}
	return string(only.ID), err
}
