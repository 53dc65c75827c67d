package web

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
)

// outputPrefix begins the name of the field for an output.
const outputPrefix = "output."

// markForm asks whether a run is to count as a success, and with which outputs.
type markForm struct {
	Run     admin.RunRef
	Due     moment
	Outputs []outputField
	Problem string
}

// outputField is the field for a declared output.
type outputField struct{ Name, Value string }

// markForm returns the form for a run with the outputs in values, or an error unless the reader
// may operate its job.
func (s *Site) markForm(ctx context.Context, rd reader, id string, values url.Values) (markForm, error) {
	d, err := s.detail(ctx, id)
	if err != nil {
		return markForm{}, err
	}
	asked, err := s.runForm(ctx, rd, d.Row.Job, nil)
	f := markForm{Run: admin.RefOf(&d.Run), Due: rd.clock.moment(d.Row.Due)}
	for _, name := range asked.job.Outputs {
		f.Outputs = append(f.Outputs, outputField{name, values.Get(outputPrefix + name)})
	}
	return f, err
}

func (f *markForm) frame() frame {
	return frame{Page: "ask-mark", Title: "Mark a run of " + f.Run.Job + " as succeeded", Nav: "/runs", Body: f}
}

func (s *Site) askMark(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	f, err := s.markForm(ctx, rd, r.PathValue("id"), nil)
	return f.frame(), err
}

// markSucceeded marks a run as succeeded. Outputs whose fields are empty keep what the run has written.
func (s *Site) markSucceeded(w http.ResponseWriter, r *http.Request) {
	rd := s.readerOf(r)
	f, err := s.markForm(r.Context(), rd, r.PathValue("id"), r.PostForm)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	outputs := map[string]string{}
	for field := range r.PostForm {
		if name, ok := strings.CutPrefix(field, outputPrefix); ok && r.PostForm.Get(field) != "" {
			outputs[name] = r.PostForm.Get(field)
		}
	}
	sent, err := s.writer(rd).MarkSucceeded(r.Context(), f.Run, outputs)
	if err != nil {
		f.Problem = problemOf(err)
		s.answer(w, r, rd, err, f.frame())
		return
	}
	setFlash(w, withWarnings(flash{good, fmt.Sprintf("Marking %s %s as succeeded.", f.Run.Job, shortID(f.Run.ID))}, sent.Warnings))
	goTo(w, r, "/runs/"+string(f.Run.ID))
}
