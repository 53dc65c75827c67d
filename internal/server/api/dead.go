package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// maxBulk is the maximum number of dead runs in one request.
const maxBulk = dead.MaxSettled

type deadInput struct {
	Page
	dead.Conditions
	Since   string `query:"since" format:"date-time" doc:"Only dead letters written at this time or later."`
	Waiting bool   `query:"waiting" doc:"Omit those that were requeued or discarded."`
}

type deadOutput struct{ Body dead.Page }

type bulkInput struct {
	Keyed
	CheckOnly bool `query:"dry_run" doc:"Make the checks and return the results, but change nothing."`

	Body struct {
		Runs    []string   `json:"runs,omitempty" maxItems:"1000" doc:"IDs of dead runs. Alternatively, use the filter fields."`
		Letters []string   `json:"letters,omitempty" maxItems:"1000" doc:"IDs of dead letters, as an alternative to runs. A dead letter need not have a run. The response lists each in asked or refused, in the same order."`
		To      string     `json:"to,omitempty" maxLength:"200" doc:"For a requeue, the job that gets the runs of deleted jobs, and the timers which have not fired."`
		Job     *string    `json:"job,omitempty" maxLength:"200" doc:"Dead runs of this job."`
		Cluster *string    `json:"cluster,omitempty" maxLength:"100" doc:"Dead runs of this cluster."`
		Reason  *string    `json:"reason,omitempty" maxLength:"200" doc:"Runs that failed for this reason."`
		Since   *time.Time `json:"since,omitzero" required:"false" nullable:"false" doc:"Runs that failed at this time or later."`
		DryRun  bool       `json:"dry_run,omitempty" doc:"Only return the number of matching runs."`
		Expect  *int       `json:"expect,omitempty" minimum:"0" doc:"The count from a dry run. If it has changed since, nothing is done."`

		IgnoreNeeds bool `json:"ignore_needs,omitempty" doc:"Let requeued runs start without the jobs that they need."`
	}
}

type bulkOutput struct {
	Status int
	Body   bulkBody
}

type bulkBody struct {
	Count   int                `json:"count" doc:"Number of matching runs."`
	More    bool               `json:"more,omitzero" doc:"The filter matches more runs than one request takes. Repeat it for the others."`
	Asked   []requests.Receipt `json:"asked" doc:"The result for each run; empty for a dry run."`
	LeftOut int                `json:"left_out,omitempty" doc:"Number of runs that were left out because their job was deleted."`
	Refused []refusedRun       `json:"refused,omitempty" doc:"Runs that cannot be repeated with their custom variables or definition, or whose timers were set again or cancelled since."`
}

type refusedRun struct {
	Run    run.ID `json:"run"`
	Reason string `json:"reason"`
	Letter string `json:"letter,omitempty" doc:"ID of the dead letter."`
	NoJob  bool   `json:"no_job,omitzero" doc:"Its job was deleted."`
}

func (s *server) dead() {
	const tag = "Dead letters"
	register(s, operation{
		id: "list-dead", route: routes.ListDead, tag: tag, role: access.Viewer,
		summary: "List runs that failed with no retries left, and unreadable Kafka records, newest first",
	}, s.listDead)
	conflict := []int{http.StatusConflict, http.StatusNotFound}
	register(s, operation{
		id: "requeue-dead", route: routes.RequeueDead, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Requeue failed runs", errors: conflict,
		about: "A filter selects at most 1,000 runs that were neither requeued nor discarded yet. If the scheduler skips a new run, " +
			"the dead letter stays open. POST /runs/{run}/requeue repeats a run that was requeued or discarded before. " + keepsEnv +
			" If only some runs can be requeued, the others are listed in the field \"refused\".",
	}, func(ctx context.Context, who access.Principal, in *bulkInput) (*bulkOutput, error) {
		return s.bulk(ctx, who, in, dead.SettleOptions{IgnoreNeeds: in.Body.IgnoreNeeds, To: in.Body.To})
	})
	register(s, operation{
		id: "discard-dead", route: routes.DiscardDead, tag: tag, role: access.Operator, status: http.StatusAccepted,
		summary: "Remove failed runs from the list of dead letters", errors: conflict,
		about: "A filter selects at most 1,000 runs that were neither requeued nor discarded yet.",
	}, func(ctx context.Context, who access.Principal, in *bulkInput) (*bulkOutput, error) {
		if in.Body.To != "" {
			return nil, field("body.to", "only applies to a requeue", "")
		}
		return s.bulk(ctx, who, in, dead.SettleOptions{Discard: true})
	})
}

func (s *server) listDead(ctx context.Context, who access.Principal, in *deadInput) (*deadOutput, error) {
	since, err := parseTime(in.Since, "query.since")
	if err != nil {
		return nil, err
	}
	f := dead.Filter{Conditions: in.Conditions, Since: since, Waiting: in.Waiting, Page: paging.Page(in.Page)}
	page, err := s.Reader.DeadLetters(ctx, f)
	if err != nil {
		return nil, err
	}
	if !who.Role.Includes(access.Editor) {
		for i := range page.Letters {
			hideRun(&page.Letters[i].DeadLetter)
		}
	}
	return &deadOutput{page}, nil
}

// hideRun removes what only editors can see of a dead run, and the bytes of
// unreadable records.
func hideRun(d *run.DeadLetter) {
	d.Key, d.Value = nil, nil
	if d.Run == nil {
		return
	}
	r := *d.Run
	r.Env, r.Stdin, r.Inputs = nil, "", nil
	_, shown := audit.Hide(nil, &job.Job{Action: r.Action})
	r.Action = shown.Action
	d.Run = &r
}

// bulk settles the selected letters. A requeue of runs does nothing if one was discarded.
func (s *server) bulk(ctx context.Context, who access.Principal, in *bulkInput, o dead.SettleOptions) (*bulkOutput, error) {
	chosen, err := s.chosen(ctx, in)
	if err != nil {
		return nil, err
	}
	more, byLetters := len(chosen) > maxBulk, len(in.Body.Letters) > 0
	chosen = chosen[:min(len(chosen), maxBulk)]
	out := &bulkOutput{Status: http.StatusOK, Body: bulkBody{Count: len(chosen), More: more, Asked: []requests.Receipt{}}}
	if in.Body.DryRun {
		return out, nil
	}
	if in.Body.Expect != nil && *in.Body.Expect != len(chosen) {
		return nil, huma.Error409Conflict("the number of matching dead runs has changed; check them again",
			&huma.ErrorDetail{Message: "differs from the current number", Location: "body.expect", Value: len(chosen)})
	}
	if i := slices.IndexFunc(chosen, func(l dead.Letter) bool { return !l.Open() && !l.Requeued }); i >= 0 && !o.Discard && !byLetters {
		return nil, &dead.SettledError{Letter: &chosen[i]}
	}
	o.DryRun = in.CheckOnly
	results, err := s.Writer(who).SettleDead(ctx, chosen, o)
	if err != nil {
		return nil, err
	}
	out.Status = http.StatusAccepted
	if refusal := out.Body.add(chosen, results, byLetters); refusal != nil && len(out.Body.Asked) == 0 && !byLetters {
		return nil, refusal
	}
	return out, nil
}

// add lists the results for letters, and returns the last refusal.
func (b *bulkBody) add(letters []dead.Letter, results []dead.Settled, byLetters bool) (refusal error) {
	for i, r := range results {
		switch l, noJob := &letters[i], errors.As(r.Err, new(*jobs.NotFoundError)); {
		case r.Err == nil:
			b.Asked = append(b.Asked, r.Receipt)
		case noJob && !byLetters:
			b.LeftOut++
		case l.Requeued && l.Run != nil && !noJob:
			b.Asked = append(b.Asked, requests.Receipt{Job: l.Job, Request: run.RequeueID(l.Run.ID, l.SkippedRequeues), Run: l.RequeuedAs, Again: true})
		default:
			b.Refused, refusal = append(b.Refused, refusedRun{cmp.Or(l.Run, &run.Run{}).ID, r.Why(), l.ID, noJob}), r.Err
		}
	}
	return refusal
}

// filter returns the filter of a request, and the name of a field that is there but empty.
func (in *bulkInput) filter() (f dead.Filter, empty string) {
	b := &in.Body
	if b.Runs != nil && len(b.Runs) == 0 {
		empty = "runs"
	}
	text := func(name string, value *string) string {
		if value == nil {
			return ""
		}
		if *value == "" {
			empty = name
		}
		return *value
	}
	f = dead.Filter{Waiting: true, OnlyRuns: true, Page: paging.Page{Limit: maxBulk + 1}}
	f.Job, f.Cluster, f.Reason = text("job", b.Job), text("cluster", b.Cluster), text("reason", b.Reason)
	return f, empty
}

// chosen returns the dead runs that a request names or that match its filter. If those are too many, it returns one more than maxBulk.
func (s *server) chosen(ctx context.Context, in *bulkInput) ([]dead.Letter, error) {
	b := &in.Body
	since, err := optionalTime("body.since", b.Since)
	if err != nil {
		return nil, err
	}
	f, empty := in.filter()
	f.Since = since
	filtered := f.Job != "" || f.Cluster != "" || f.Reason != "" || !f.Since.IsZero()
	switch {
	case b.Letters != nil && (filtered || b.Runs != nil):
		return nil, field("body.letters", "cannot be combined with runs or a filter", "")
	case len(b.Letters) > 0:
		return s.lettersNamed(ctx, b.Letters)
	case filtered && empty != "":
		return nil, emptyLimit("body." + empty)
	case len(b.Runs) > 0 && filtered:
		return nil, field("body.runs", "cannot be combined with a filter", "")
	case len(b.Runs) == 0 && !filtered:
		return nil, field("body.runs", "or a filter is required", "")
	}
	var chosen []dead.Letter
	seen := map[run.ID]bool{}
	add := func(l dead.Letter) {
		if l.Run != nil && !seen[l.Run.ID] && len(chosen) <= maxBulk {
			seen[l.Run.ID], chosen = true, append(chosen, l)
		}
	}
	for _, id := range b.Runs {
		l, err := s.deadRun(ctx, id)
		if err != nil {
			return nil, err
		}
		add(l)
	}
	for filtered && len(chosen) <= maxBulk {
		page, err := s.Reader.DeadLetters(ctx, f)
		if err != nil {
			return nil, err
		}
		for _, l := range page.Letters {
			add(l)
		}
		f.After, filtered = page.Next, page.Next != ""
	}
	return chosen, nil
}

// lettersNamed returns the letters with the IDs, in their order.
func (s *server) lettersNamed(ctx context.Context, ids []string) ([]dead.Letter, error) {
	page, err := s.Reader.DeadLetters(ctx, dead.Filter{IDs: ids})
	if err != nil {
		return nil, err
	}
	byID, letters := map[string]dead.Letter{}, make([]dead.Letter, len(ids))
	for _, l := range page.Letters {
		byID[l.ID] = l
	}
	for i, id := range ids {
		if letters[i] = byID[id]; letters[i].ID == "" {
			return nil, huma.Error404NotFound(fmt.Sprintf("there is no dead letter %.100q", id))
		}
	}
	return letters, nil
}

// deadRun returns the letter of a dead run.
func (s *server) deadRun(ctx context.Context, id string) (dead.Letter, error) {
	d, err := s.History.RunDetail(ctx, id)
	switch {
	case errors.As(err, new(*runs.NotFoundError)):
		return s.letterOf(ctx, id)
	case err != nil:
		return dead.Letter{}, err
	case d.Run.State != run.StateDead:
		return dead.Letter{}, huma.Error409Conflict("run " + string(d.Run.ID) + " is not dead but " + string(d.Run.State))
	}
	return dead.LetterOf(ctx, s.Reader, runs.RefOf(&d.Run))
}

// letterOf returns the letter of a run that the history does not have. Letters are kept
// longer than the runs of a job that has many.
func (s *server) letterOf(ctx context.Context, id string) (dead.Letter, error) {
	page, err := s.Reader.DeadLetters(ctx, dead.Filter{Run: run.ID(id), Page: paging.Page{Limit: 1}})
	if err != nil || id == "" || len(page.Letters) == 0 {
		return dead.Letter{}, cmp.Or[error](err, &runs.NotFoundError{Prefix: id})
	}
	return page.Letters[0], nil
}
