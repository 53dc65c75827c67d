package web

import (
	"context"
	"net/http"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
)

// deleteOutputForm asks whether the output of a run is to be deleted.
type deleteOutputForm struct {
	Run      admin.RunRef
	Due      moment
	AllHosts bool
	Remains  []string
	Problem  string
}

func (s *Site) deleteOutputForm(ctx context.Context, rd reader, id string) (deleteOutputForm, error) {
	if s.o.Writer == nil {
		return deleteOutputForm{}, &missingError{"This server is read-only."}
	}
	if err := rd.Who.May(access.Operator); err != nil {
		return deleteOutputForm{}, err
	}
	d, err := s.detail(ctx, id)
	if err != nil {
		return deleteOutputForm{}, err
	}
	f := deleteOutputForm{Run: admin.RefOf(&d.Run), Due: rd.clock.moment(d.Row.Due), AllHosts: d.Run.IsParent()}
	if d.Run.Ended() {
		f.Remains = admin.NewOutputDeleted(&d.Run).Remains
	}
	return f, nil
}

func (f *deleteOutputForm) frame() frame {
	return frame{Page: "ask-delete-output", Title: "Delete the output of a run of " + f.Run.Job, Nav: "/runs", Body: f}
}

func (s *Site) askDeleteOutput(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	f, err := s.deleteOutputForm(ctx, rd, r.PathValue("id"))
	return f.frame(), err
}

func (s *Site) deleteOutput(w http.ResponseWriter, r *http.Request) {
	rd := s.readerOf(r)
	f, err := s.deleteOutputForm(r.Context(), rd, r.PathValue("id"))
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	deleted, err := s.writer(rd).DeleteOutput(r.Context(), f.Run)
	if err != nil {
		f.Problem = problemOf(err)
		s.answer(w, r, rd, err, f.frame())
		return
	}
	setFlash(w, flash{good, "The output is deleted. " + strings.Join(deleted.Remains, " ")})
	goTo(w, r, "/runs/"+string(f.Run.ID))
}
