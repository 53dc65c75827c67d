package forms

import (
	"net/http"
	"net/url"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// A requested run is not in the history until its scheduler has decided about it. Until then, a
// cookie for the run's page names its job. Unlike the server's memory, that reaches every server.
const (
	RequestedCookie  = "belfry_requested"
	requestedSeconds = 600
)

// GoToRun leads the reader to the page of a run that was just requested.
func GoToRun(w http.ResponseWriter, r *http.Request, id run.ID, job string) {
	path := "/runs/" + string(id)
	http.SetCookie(w, &http.Cookie{
		Name: RequestedCookie, Value: url.QueryEscape(job), Path: path, MaxAge: requestedSeconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
	site.GoTo(w, r, path)
}
