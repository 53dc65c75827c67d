package site

import (
	"context"
	"net/http"
	"sync"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// operable says what a reader may operate, among the jobs and runs that the reader sees. The
// two differ if grants add up, as for an editor of one team who may read everything.
// In the zero value they do not differ.
type operable struct {
	job, run func(string) bool
}

// operableFor returns what the principal of a request may operate. It reads the history only when it is asked.
func (s *Env) operableFor(ctx context.Context) operable {
	who := access.Of(ctx)
	operator := who.For(access.Operator)
	hasRole := operator.May(access.Operator) == nil
	if !hasRole || len(who.Grants) == 0 || !operator.Scope.LimitsRights() {
		return operable{}
	}
	asOperator := access.With(ctx, operator)
	own := sync.OnceValues(func() (*history.Visibility, error) { return s.History.Visibility(asOperator) })
	return operable{
		job: func(name string) bool {
			v, err := own()
			if err != nil || !v.Past(name) {
				return false
			}
			if v.Job(name) {
				return true
			}
			_, err = s.History.Job(ctx, name) // the runs of a deleted job can still be ended
			return StatusOf(err) == http.StatusNotFound
		},
		run: func(id string) bool {
			_, err := s.History.Run(asOperator, id)
			return err == nil
		},
	}
}

// OperatesJob reports whether the reader is an operator of a job. Lists ask it for each row.
func (rd Reader) OperatesJob(name string) bool {
	if rd.operable.job == nil {
		return rd.Operates()
	}
	return rd.operable.job(name)
}

// OperatesRun is like OperatesJob for the run with an ID.
func (rd Reader) OperatesRun(id string) bool {
	if rd.operable.run == nil {
		return rd.Operates()
	}
	return rd.operable.run(id)
}

// OperatesWorkers reports whether the reader may drain the workers of a cluster, which takes all its jobs.
func (rd Reader) OperatesWorkers(cluster string) bool {
	return rd.Who.MayWith(access.Operator, "", cluster, nil) == nil
}
