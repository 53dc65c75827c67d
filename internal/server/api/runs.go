package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// RunNamed is the ID of a run in a path.
type RunNamed struct {
	Run string `path:"run" minLength:"4" maxLength:"64" pattern:"^[0-9A-Za-z-]+$" doc:"ID of the run, or its first characters." example:"66a0ad2f"`
}

// InStates is a filter for the states of runs. describeStates adds the words to the document.
type InStates struct {
	State []string `query:"state,explode" doc:"Only runs in these states. running means started; timed_out and lost include the dead runs whose last attempt ended so; failed includes dead, timed_out and lost; unstarted means queued, claimed or waiting; unfinished means those and started."`
}

func (in *InStates) states() ([]run.State, error) {
	states, err := runs.ParseStates(in.State...)
	if err != nil {
		return nil, huma.Error422UnprocessableEntity(err.Error(), &huma.ErrorDetail{Message: err.Error(), Location: "query.state"})
	}
	return states, nil
}

type runsInput struct {
	Page
	Labelled
	InStates
	Zoned
	Job string `query:"job" maxLength:"200" doc:"Only runs of this job."`
	runs.Conditions
	From  bound  `query:"from" doc:"Only runs due at this time or later."`
	To    bound  `query:"to" doc:"Only runs due before this time, or until the end of this day."`
	Text  string `query:"text" maxLength:"200" doc:"Only runs with this text in the last 64 KiB of their output. Older successful runs are not searched."`
	Skips bool   `query:"skips" doc:"Include due times that were skipped."`
}

type runsOutput struct{ Body history.RunPage }

type runOutput struct{ Body history.RunDetail }

// replayInput names a run, and can be repeated safely.
type replayInput struct {
	RunNamed
	Keyed
	Checked
	IgnoreNeeds bool `query:"ignore_needs" doc:"Do not wait for the jobs that the run's job needs. Their outputs are not set."`
}

func (s *server) rerunOptions(in *replayInput) requests.RerunOptions {
	return requests.RerunOptions{Key: in.Key, IgnoreNeeds: in.IgnoreNeeds, SendOptions: s.sendOptions(in.Checked)}
}

// keepsEnv ends the descriptions of the operations that repeat runs.
const keepsEnv = "The new run reuses any environment variables that were set for the original run. If it had any, the caller must be an editor (else 403), and Kafka must still have the original request (else 409). " +
	"The new run also has the same parameters. If the job no longer accepts them, the status is 409."

func (s *server) runs() {
	const tag = "Runs"
	missing := []int{http.StatusNotFound}
	register(s, operation{
		id: "list-runs", route: routes.ListRuns, tag: tag, role: access.Viewer,
		summary: "List runs, newest due time first",
		about:   "The number of searched runs is limited, so a page can contain fewer runs than requested and still have a next page.",
	}, s.listRuns)
	register(s, operation{
		id: "get-run", route: routes.GetRun, tag: tag, role: access.Viewer, errors: missing,
		summary: "Get a run with its attempts and history",
	}, s.getRun)
	register(s, operation{
		id: "cancel-run", route: routes.CancelRun, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Cancel a run, even if its job was deleted", errors: []int{http.StatusNotFound, http.StatusConflict},
		about: "A run that has ended as lost can be cancelled while it is in the lost_commands of its job.",
	}, func(ctx context.Context, who access.Principal, in *RunNamed) (*receiptOutput, error) {
		d, err := s.History.RunDetail(ctx, in.Run)
		if err != nil {
			return nil, err
		}
		row, _ := s.History.JobRow(ctx, d.Run.Job, s.Now()) // zero if the job was deleted
		if d.Run.Ended() && !row.LostCommands.Has(d.Run.ID) {
			return nil, huma.Error409Conflict("run " + string(d.Run.ID) + " has already ended and is " + string(d.Run.State))
		}
		return receiptResponse(s.Writer(who).Cancel(ctx, runs.RefOf(&d.Run), nil))
	})
	register(s, operation{
		id: "requeue-run", route: routes.RequeueRun, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Repeat a run with the current definition of its job", errors: []int{http.StatusNotFound, http.StatusConflict},
		about: "The new run has the same due time, even if the run was requeued or discarded before. A signed definition keeps its signature until the signature expires. " +
			"A run that was itself a replay is repeated with the definition that it had. " + keepsEnv,
	}, func(ctx context.Context, who access.Principal, in *replayInput) (*receiptOutput, error) {
		d, err := s.ended(ctx, in.Run)
		r := runs.RefOf(&d.Run)
		if errors.As(err, new(*runs.NotFoundError)) {
			var l dead.Letter
			if l, err = s.letterOf(ctx, in.Run); err == nil {
				r = l.Ref()
			}
		}
		if err != nil {
			return nil, err
		}
		return receiptResponse(s.Writer(who).Requeue(ctx, r, s.rerunOptions(in)))
	})
	register(s, operation{
		id: "replay-run", route: routes.ReplayRun, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Repeat a run with the same definition", errors: []int{http.StatusNotFound, http.StatusConflict},
		about: "The new run has the same due time. " + keepsEnv,
	}, s.replay)
	register(s, operation{
		id: "discard-run", route: routes.DiscardRun, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Remove a failed run from the list of dead letters", errors: []int{http.StatusNotFound, http.StatusConflict},
		about: "The run stays in the history. For a run that was skipped because of a dependency, this clears the job's warning about that run and earlier ones.",
	}, s.discardRun)
}

type discardInput struct {
	RunNamed
	Checked
}

func (s *server) discardRun(ctx context.Context, who access.Principal, in *discardInput) (*receiptOutput, error) {
	l, err := s.deadRun(ctx, in.Run)
	if err == nil {
		return receiptResponse(s.Writer(who).Discard(ctx, l.Ref(), s.sendOptions(in.Checked)))
	}
	if d, unknown := s.ended(ctx, in.Run); unknown == nil && d.Run.LostToNeeds() {
		return receiptResponse(s.Writer(who).Discard(ctx, runs.RefOf(&d.Run), s.sendOptions(in.Checked)))
	}
	return nil, err
}

func (s *server) listRuns(ctx context.Context, _ access.Principal, in *runsInput) (*runsOutput, error) {
	f, err := in.filter()
	if err != nil {
		return nil, err
	}
	zone, err := in.zone()
	if err != nil {
		return nil, err
	}
	from, to, err := s.bounds("query", in.From, in.To, zone)
	if err != nil {
		return nil, err
	}
	f.From, f.To = from, to.Before
	page, err := s.History.SearchRuns(ctx, f)
	if in.From != "" || in.To != "" {
		page.Period = periods.New(f.From, f.To, zone)
	}
	if f.Text != "" {
		page.Warning = history.TextSearchLimits()
	}
	return &runsOutput{page}, err
}

func (in *runsInput) filter() (history.RunSearch, error) {
	f := history.RunSearch{Job: in.Job, Conditions: in.Conditions, Text: in.Text, WithSkips: in.Skips, After: in.After, Limit: in.Limit}
	var err error
	if f.States, err = in.states(); err != nil {
		return f, err
	}
	f.Labels, err = in.labels()
	return f, err
}

// ended returns a run, or an error if it has not ended.
func (s *server) ended(ctx context.Context, id string) (history.RunDetail, error) {
	d, err := s.History.RunDetail(ctx, id)
	if err == nil && !d.Run.Ended() {
		err = huma.Error409Conflict("run " + string(d.Run.ID) + " has not ended but is " + string(d.Run.State))
	}
	return d, err
}

func (s *server) getRun(ctx context.Context, who access.Principal, in *RunNamed) (*runOutput, error) {
	d, err := s.History.RunDetail(ctx, in.Run)
	if err != nil {
		return nil, err
	}
	if d.Definition != nil {
		hideValues(who, &d.Definition.Job.Job)
	}
	return &runOutput{d}, nil
}

func (s *server) replay(ctx context.Context, who access.Principal, in *replayInput) (*receiptOutput, error) {
	d, err := s.ended(ctx, in.Run)
	if err != nil {
		return nil, err
	}
	if d.Definition == nil {
		return nil, huma.Error409Conflict("the definition of " + string(d.Run.ID) + " is no longer known; requeue it to use the current definition of its job")
	}
	return receiptResponse(s.Writer(who).Replay(ctx, runs.RefOf(&d.Run), d.Definition.Job.Job, s.rerunOptions(in)))
}
