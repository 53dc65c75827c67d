package runs

import (
	"context"
	"net/http"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// deleteOutputForm asks whether the output of a run is to be deleted.
type deleteOutputForm struct {
	Run      runs.Ref
	Due      view.Moment
	AllHosts bool
	Remains  []string
	Problem  string
}

func (s Pages) deleteOutputForm(ctx context.Context, rd site.Reader, id string) (deleteOutputForm, error) {
	if s.Writer == nil {
		return deleteOutputForm{}, site.NotFound("This server is read-only.")
	}
	if err := rd.Who.May(access.Operator); err != nil {
		return deleteOutputForm{}, err
	}
	d, err := s.RunDetail(ctx, id)
	if err != nil {
		return deleteOutputForm{}, err
	}
	f := deleteOutputForm{Run: runs.RefOf(&d.Run), Due: rd.Clock.Moment(d.Row.Due), AllHosts: d.Run.IsParent()}
	if d.Run.Ended() {
		f.Remains = output.NewDeleted(&d.Run).Remains
	}
	return f, nil
}

func (f *deleteOutputForm) frame() site.Frame {
	return site.Frame{Page: "ask-delete-output", Timeless: true, Title: "Delete the output of a run of " + f.Run.Job, Nav: "/runs", Body: f}
}

// AskDeleteOutput asks whether to delete the output of a run.
func (s Pages) AskDeleteOutput(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	f, err := s.deleteOutputForm(ctx, rd, r.PathValue("id"))
	return f.frame(), err
}

// DeleteOutput deletes the output of a run.
func (s Pages) DeleteOutput(w http.ResponseWriter, r *http.Request) {
	rd := s.ReaderOf(r)
	f, err := s.deleteOutputForm(r.Context(), rd, r.PathValue("id"))
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	deleted, err := s.WriterOf(rd).DeleteOutput(r.Context(), f.Run)
	if err != nil {
		f.Problem = forms.ProblemOf(err)
		forms.ShowAgain(s.Env, w, r, rd, err, f.frame())
		return
	}
	site.SetFlash(w, site.Flash{Tone: view.Good, Text: "The output is deleted. " + strings.Join(deleted.Remains, " ")})
	site.GoTo(w, r, "/runs/"+string(f.Run.ID))
}
