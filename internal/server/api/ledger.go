package api

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"reflect"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// A list of runs is read and sent in pages, so that its length does not matter. The first page has at
// most firstPage runs. Only a request with a turn of the budget goes on, with laterPage runs at a time.
const firstPage, laterPage = 500, 4000

type ledgerInput struct {
	InStates
	Labelled
	Job  string   `query:"job" maxLength:"200" doc:"Only runs of this job."`
	Jobs []string `query:"jobs,explode" maxItems:"100" doc:"Only runs of these jobs: names, or patterns such as etl/*."`
	runs.Conditions
	DueFrom   string `query:"due_from" format:"date-time" doc:"Only runs due at this time or later."`
	DueBefore string `query:"due_before" format:"date-time" doc:"Only runs due before this time."`
	Since     string `query:"since" format:"date-time" doc:"Only runs with an event at this time or later." required:"true"`
	Brief     bool   `query:"brief" doc:"Leave out the tail of successful attempts, which is faster."`
	Limit     int    `query:"limit" minimum:"0" maximum:"100000" default:"20" doc:"Maximum number, newest first; 0 means no limit."`
}

func (in *ledgerInput) filter() (f runs.Filter, err error) {
	f = runs.Filter{Job: in.Job, Jobs: jobs.Selector{Names: in.Jobs}, Conditions: in.Conditions, Brief: in.Brief, Limit: in.Limit}
	if f.Since, err = parseTime(in.Since, "query.since"); err != nil {
		return f, err
	}
	if f.DueFrom, err = parseTime(in.DueFrom, "query.due_from"); err != nil {
		return f, err
	}
	if f.DueBefore, err = parseTime(in.DueBefore, "query.due_before"); err != nil {
		return f, err
	}
	if f.States, err = in.states(); err != nil {
		return f, err
	}
	f.Jobs.Labels, err = in.labels()
	return f, err
}

type ledgerOutput struct {
	More bool `header:"Belfry-More" doc:"True if the limit leaves out older entries."`
	Body ledgerBody
}

// ledgerBody writes a runs.List while it is being read.
type ledgerBody struct{ writeTo func(io.Writer) error }

// Schema implements huma.SchemaProvider.
func (ledgerBody) Schema(r huma.Registry) *huma.Schema {
	return r.Schema(reflect.TypeFor[runs.List](), true, "")
}

func (s *server) ledger(ctx context.Context, who access.Principal, in *ledgerInput) (*ledgerOutput, error) {
	f, err := in.filter()
	if err != nil {
		return nil, err
	}
	if !who.Scope.Whole() && in.Job != "" {
		if err := s.needJob(ctx, in.Job); err != nil {
			return nil, err
		}
	}
	fromHistory := s.Ingester.AwaitRuns(ctx, s.Client, in.Job, s.Shards)
	pages := &ledgerPages{s: s, f: f, fromHistory: fromHistory, quota: runs.Quota{}}
	first, err := pages.next(ctx, firstPage)
	if err != nil {
		return nil, err
	}
	more := pages.more
	if !pages.done() {
		var release func()
		if ctx, release, err = s.Kafka.Topics.Searches.Take(ctx); err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, release) // the body is written after this function has returned
		if more, err = pages.exceedsLimit(ctx); err != nil {
			return nil, err
		}
	}
	writeTo := func(w io.Writer) error {
		if err := pages.write(ctx, w, first); err != nil {
			s.Log.Debug("a list of runs was interrupted", "error", err)
			panic(http.ErrAbortHandler) // so that the client notices
		}
		return nil
	}
	return &ledgerOutput{More: more, Body: ledgerBody{writeTo}}, nil
}

// ledgerPages reads the answer to a filter.
type ledgerPages struct {
	s *server
	f runs.Filter // its After moves on
	// fromHistory says that the history had caught up with Kafka when the request began.
	fromHistory bool

	quota           runs.Quota
	listed, dropped int
	known           bool
	more            bool // whether there are runs after the last page
}

func (p *ledgerPages) done() bool { return !p.more || p.listed == p.f.Limit }

// next returns the next page, which has at most size runs.
func (p *ledgerPages) next(ctx context.Context, size int) ([]ledger.Run, error) {
	if p.f.Limit > 0 {
		size = min(size, p.f.Limit-p.listed)
	}
	f := p.f
	f.Limit = oneMore(size)
	list, err := p.read(ctx, f)
	if err != nil {
		return nil, err
	}
	p.known, p.more = p.known || list.Known, len(list.Runs) > size
	runs := list.Runs[:min(len(list.Runs), size)]
	if p.more {
		p.f.After = new(runs[size-1])
	}
	kept := runs[:0]
	for i := range runs {
		if p.quota.Take(&runs[i]) {
			kept = append(kept, runs[i])
		}
	}
	p.listed += len(kept)
	p.dropped += len(runs) - len(kept)
	return kept, nil
}

// read answers from the history if that has all runs that may match, and otherwise from Kafka.
func (p *ledgerPages) read(ctx context.Context, f runs.Filter) (runs.List, error) {
	if p.fromHistory {
		list, complete, err := p.s.History.RunsIfKept(ctx, f)
		switch {
		case err != nil:
			return list, err
		case complete && f.Brief:
			return list, nil
		case complete:
			return list, runs.AddTails(ctx, p.s.Kafka.Topics, list.Runs)
		}
	}
	v, err := p.s.visibility(ctx)
	if err != nil {
		return runs.List{}, err
	}
	f.Hidden = func(r *ledger.Run) bool {
		revealsLabels := len(f.Jobs.Labels) > 0 && !v.Job(r.Job) // of a job that has left the scope
		return revealsLabels || !v.Run(r)
	}
	list, err := p.s.Kafka.Runs(ctx, f)
	for i := range list.Runs {
		v.Conceal(&list.Runs[i])
	}
	return list, err
}

// exceedsLimit reads ahead to learn whether the limit leaves out runs, because the header must say so.
func (p *ledgerPages) exceedsLimit(ctx context.Context) (bool, error) {
	if p.f.Limit == 0 {
		return false, nil
	}
	ahead := *p
	ahead.quota, ahead.f.Brief = maps.Clone(p.quota), true
	for !ahead.done() {
		if _, err := ahead.next(ctx, laterPage); err != nil {
			return false, err
		}
	}
	return ahead.more, nil
}

// write sends a page and all later ones as one runs.List.
func (p *ledgerPages) write(ctx context.Context, w io.Writer, page []ledger.Run) error {
	text, separator := []byte(`{"runs":[`), ""
	for {
		for i := range page {
			value, err := topic.Marshal(&page[i])
			if err != nil {
				return err
			}
			text, separator = append(append(text, separator...), value...), ","
			if len(text) >= sendBytes {
				if err := sendInTime(w, text); err != nil {
					return err
				}
				text = text[:0]
			}
		}
		if p.done() {
			return sendInTime(w, fmt.Appendf(text, `],"known":%t,"dropped":%d}`+"\n", p.known, p.dropped))
		}
		var err error
		if page, err = p.next(ctx, laterPage); err != nil {
			return err
		}
	}
}

// sendBytes is how much of a list a client must take within streamWait.
const sendBytes = 64 << 10

// sendInTime writes with a timeout, so that a client that has stopped reading gives up its turn.
func sendInTime(w io.Writer, text []byte) error {
	if response, ok := w.(http.ResponseWriter); ok {
		rc := http.NewResponseController(response)
		_ = rc.SetWriteDeadline(time.Now().Add(streamWait))     // as in stream.write
		defer func() { _ = rc.SetWriteDeadline(time.Time{}) }() // HTTP/2 would end the stream while the next page is read
	}
	_, err := w.Write(text)
	return err
}
