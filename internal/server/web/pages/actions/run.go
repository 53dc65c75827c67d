package actions

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// runForm asks for a run with parameters, with variables of its own, or with its dependants.
type runForm struct {
	Job     string
	Hosts   []listing.Choice
	Params  paramFields
	Needs   needsFields
	Edits   bool   // the reader may set variables
	Env     string // one variable per line
	job     job.Job
	Signed  bool // the job is signed, without these variables
	Problem string
}

// mayAsk returns an error unless the reader may run the job.
func (s Pages) mayAsk(ctx context.Context, rd site.Reader, name string) error {
	_, err := s.runForm(ctx, rd, name, nil)
	return err
}

// runForm returns the form for a run of the job with the parameters in values, or an error
// unless the reader may run the job.
func (s Pages) runForm(ctx context.Context, rd site.Reader, name string, values url.Values) (runForm, error) {
	f := runForm{Job: name}
	if s.Writer == nil {
		return f, site.NotFound("This server is read-only.")
	}
	j, err := s.Reader.Job(ctx, name)
	if err != nil {
		return f, fmt.Errorf("reading job %.60s: %w", name, err)
	}
	links, err := s.Links(ctx)
	if err != nil {
		return f, err
	}
	if f.Hosts, err = s.hostChoices(ctx, name, values["host"]); err != nil {
		return f, err
	}
	f.Edits = rd.On(&j.Job).Edits()
	f.job, f.Needs = j.Job, needsFieldsOf(links.Graph, &j.Job, values)
	f.Signed, f.Params = j.Job.Signature != "", paramFieldsOf(j.Job.Params, values)
	return f, rd.Who.May(access.Operator)
}

// AskRun shows the form for a run with options.
func (s Pages) AskRun(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	name := r.PathValue("name")
	f, err := s.runForm(ctx, rd, name, r.URL.Query())
	if err == nil && len(f.Params) == 0 && f.job.Each == "" && !f.Needs.Any() {
		err = rd.On(&f.job).Who.May(access.Editor) // the form only has variables
	}
	return askPage("ask-run", "Run "+name, f), err
}

func askPage(page, title string, body any) site.Frame {
	return site.Frame{Page: page, Timeless: true, Title: title, Nav: "/jobs", Body: body}
}

// RunWith runs a job with the parameters and variables of a form.
func (s Pages) RunWith(w http.ResponseWriter, r *http.Request) {
	rd, name := s.ReaderOf(r), r.PathValue("name")
	f, err := s.runForm(r.Context(), rd, name, r.PostForm)
	if err == nil && len(f.Params) == 0 && f.job.Each == "" && !f.Needs.Any() {
		err = rd.On(&f.job).Who.May(access.Editor) // as in AskRun
	}
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	f.Env = r.PostFormValue("env")
	env, err := variables(f.Env)
	var asked requests.Receipt
	if err == nil {
		asked, err = s.WriterOf(rd).Trigger(r.Context(), name, requests.RunOptions{
			Key: r.PostFormValue("seen"), Env: env, Hosts: r.PostForm["host"], Params: f.Params.given(r.PostForm), NeedsOptions: f.Needs.NeedsOptions,
		})
	}
	if err != nil {
		f.Problem = f.Params.explain(err)
		forms.ShowAgain(s.Env, w, r, rd, err, askPage("ask-run", "Run "+name, f), "env")
		return
	}
	report := runReport(s.Reader, &asked)
	forms.Await(r.Context(), s.Env, &report)
	site.SetFlash(w, report.Flash())
	if len(asked.Downstream) > 0 {
		site.GoTo(w, r, view.ChainPath(asked.Chain))
		return
	}
	forms.GoToRun(w, r, asked.Run, name)
}

func andDownstream(jobs int) string {
	if jobs == 0 {
		return ""
	}
	return ", and of " + view.Counted(jobs, "job") + " downstream"
}

// variables reads lines of NAME=value.
func variables(text string) (map[string]string, error) {
	env := map[string]string{}
	for i, line := range strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		name, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, site.BadField("env", fmt.Sprintf("Line %d: a variable is written NAME=value.", i+1))
		}
		env[strings.TrimSpace(name)] = value
	}
	return env, nil
}

// hostChoices returns the hosts of a job for a form.
func (s Pages) hostChoices(ctx context.Context, name string, ticked []string) (all []listing.Choice, err error) {
	roster, err := s.History.Roster(ctx, name)
	for _, host := range roster.Expected() {
		all = append(all, listing.Choice{Word: host, On: slices.Contains(ticked, host)})
	}
	return all, err
}

// needsFields are the fields of a form that say how a request treats the jobs up and down the chain.
type needsFields struct {
	requests.NeedsOptions
	HasNeeds, HasDependants bool
}

// Any reports whether the form has one of the fields.
func (f needsFields) Any() bool { return f.HasNeeds || f.HasDependants }

func needsFieldsOf(g *job.Graph, j *job.Job, v url.Values) needsFields {
	return needsFields{
		NeedsOptions: requests.NeedsOptions{Downstream: v.Get("downstream") != "", IgnoreNeeds: v.Get("ignore_needs") != ""},
		HasNeeds:     len(j.Needs) > 0, HasDependants: len(g.Dependants(j.Name)) > 0,
	}
}
