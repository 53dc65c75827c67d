package actions

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// outputPrefix begins the name of the field for an output.
const outputPrefix = "output."

// markForm asks whether a run is to count as a success, and with which outputs.
type markForm struct {
	Run     runs.Ref
	Due     view.Moment
	Outputs []outputField
	Problem string
}

// outputField is the field for a declared output.
type outputField struct{ Name, Value string }

// markForm returns the form for a run with the outputs in values, or an error unless the reader
// may operate its job.
func (s Pages) markForm(ctx context.Context, rd site.Reader, id string, values url.Values) (markForm, error) {
	d, err := s.RunDetail(ctx, id)
	if err != nil {
		return markForm{}, err
	}
	asked, err := s.runForm(ctx, rd, d.Row.Job, nil)
	f := markForm{Run: runs.RefOf(&d.Run), Due: rd.Clock.Moment(d.Row.Due)}
	for _, name := range asked.job.Outputs {
		f.Outputs = append(f.Outputs, outputField{name, values.Get(outputPrefix + name)})
	}
	return f, err
}

func (f *markForm) frame() site.Frame {
	return site.Frame{Page: "ask-mark", Timeless: true, Title: "Mark a run of " + f.Run.Job + " as succeeded", Nav: "/runs", Body: f}
}

// AskMark shows the form that marks a run as succeeded.
func (s Pages) AskMark(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	f, err := s.markForm(ctx, rd, r.PathValue("id"), nil)
	return f.frame(), err
}

// MarkSucceeded marks a run as succeeded. Outputs whose fields are empty keep what the run has written.
func (s Pages) MarkSucceeded(w http.ResponseWriter, r *http.Request) {
	rd := s.ReaderOf(r)
	f, err := s.markForm(r.Context(), rd, r.PathValue("id"), r.PostForm)
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	outputs := map[string]string{}
	for field := range r.PostForm {
		if name, ok := strings.CutPrefix(field, outputPrefix); ok && r.PostForm.Get(field) != "" {
			outputs[name] = r.PostForm.Get(field)
		}
	}
	next := "/runs/" + string(f.Run.ID)
	isMarked := func(ctx context.Context) bool {
		found := findRun(ctx, s.Reader, f.Run.ID)
		return found != nil && found.Marked != nil
	}
	if len(outputs) == 0 && isMarked(r.Context()) {
		forms.Tell(s.Env, w, r, next, nothingToDo(outcome.RunName(f.Run.ID, f.Run.Job)+" was already marked as succeeded"))
		return
	}
	sent, err := s.WriterOf(rd).MarkSucceeded(r.Context(), f.Run, outputs)
	if err != nil {
		f.Problem = forms.ProblemOf(err)
		forms.ShowAgain(s.Env, w, r, rd, err, f.frame())
		return
	}
	forms.Tell(s.Env, w, r, next, forms.Report{Warnings: sent.Warnings, Update: func(ctx context.Context) outcome.Outcome {
		return outcome.Mark(f.Run, isMarked(ctx))
	}})
}
