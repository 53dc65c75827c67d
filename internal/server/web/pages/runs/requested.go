package runs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// requestedRun returns the page of a run that the reader has just requested. For any other run, it
// returns the error missing.
func (s Pages) requestedRun(ctx context.Context, r *http.Request, missing error) (site.Frame, error) {
	c, err := r.Cookie(forms.RequestedCookie)
	if err != nil || !errors.As(missing, new(*runs.NotFoundError)) {
		return site.Frame{}, missing
	}
	name, err := url.QueryUnescape(c.Value)
	if err != nil || s.MayRead(ctx, name) != nil {
		return site.Frame{}, missing
	}
	roster, err := s.Reader.Members(ctx, members.Filter{})
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the members: %w", err)
	}
	b := runBody{ID: run.ID(r.PathValue("id")), Job: name, Mark: view.Mark{Tone: view.Wait, Word: "starting"}, Requested: true, Wait: "The run was requested and starts in a moment."}
	if !slices.ContainsFunc(roster.Members, func(m member.Listed) bool { return m.Role == member.RoleScheduler && m.Status == member.StatusLive }) {
		b.Wait = "Waiting for a scheduler: none is running."
	}
	return site.Frame{Page: "run", Timeless: true, Title: name, Nav: "/runs", Body: b}, nil
}
