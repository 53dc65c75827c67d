package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// A requested run is not in the history until its scheduler has decided about it. Until then, a
// cookie for the run's page names its job. Unlike the server's memory, that reaches every server.
const (
	requestedCookie  = "belfry_requested"
	requestedSeconds = 600
)

// goToRun leads the reader to the page of a run that was just requested.
func goToRun(w http.ResponseWriter, r *http.Request, id run.ID, job string) {
	path := "/runs/" + string(id)
	http.SetCookie(w, &http.Cookie{
		Name: requestedCookie, Value: url.QueryEscape(job), Path: path, MaxAge: requestedSeconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
	goTo(w, r, path)
}

// requestedRun returns the page of a run that the reader has just requested. For any other run, it
// returns the error missing.
func (s *Site) requestedRun(ctx context.Context, r *http.Request, missing error) (frame, error) {
	c, err := r.Cookie(requestedCookie)
	if err != nil || !errors.As(missing, new(*admin.NoRunError)) {
		return frame{}, missing
	}
	name, err := url.QueryUnescape(c.Value)
	if err != nil || s.mayRead(ctx, name) != nil {
		return frame{}, missing
	}
	roster, err := s.o.Reader.Members(ctx, admin.MemberFilter{})
	if err != nil {
		return frame{}, fmt.Errorf("reading the members: %w", err)
	}
	b := runBody{ID: run.ID(r.PathValue("id")), Job: name, Mark: mark{wait, "starting"}, Requested: true, Wait: "The run was requested and starts in a moment."}
	if !slices.ContainsFunc(roster.Members, func(m member.Listed) bool { return m.Role == member.RoleScheduler && m.Status == member.StatusLive }) {
		b.Wait = "Waiting for a scheduler: none is running."
	}
	return frame{Page: "run", Title: name, Nav: "/runs", Body: b}, nil
}
