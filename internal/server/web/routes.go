package web

import (
	"net/http"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/web/pages/actions"
	"github.com/belfry-cron/belfry/internal/server/web/pages/calendar"
	"github.com/belfry-cron/belfry/internal/server/web/pages/editor"
	"github.com/belfry-cron/belfry/internal/server/web/pages/graph"
	"github.com/belfry-cron/belfry/internal/server/web/pages/jobs"
	"github.com/belfry-cron/belfry/internal/server/web/pages/manual"
	"github.com/belfry-cron/belfry/internal/server/web/pages/overview"
	"github.com/belfry-cron/belfry/internal/server/web/pages/runs"
	"github.com/belfry-cron/belfry/internal/server/web/pages/system"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

func (s *Site) routes() {
	s.handle("GET /static/{hash}/{name}", s.env.Assets.Serve)
	s.handle("GET /favicon.ico", s.env.Assets.ServeIcon)
	s.handle("GET /changes", s.reading(s.changes))
	s.handle("GET /", s.reading(func(w http.ResponseWriter, r *http.Request) {
		s.env.Refuse(w, r, site.NotFound("There is no such page."))
	}))
	s.actionsRoutes(actions.Pages{Env: s.env})
	s.calendarRoutes(calendar.Pages{Env: s.env})
	s.editorRoutes(editor.Pages{Env: s.env})
	s.graphRoutes(graph.Pages{Env: s.env})
	s.jobsRoutes(jobs.Pages{Env: s.env})
	s.manualRoutes(manual.Pages{Env: s.env})
	s.overviewRoutes(overview.Pages{Env: s.env})
	s.runsRoutes(runs.Pages{Env: s.env})
	s.systemRoutes(system.Pages{Env: s.env})
}

func (s *Site) actionsRoutes(p actions.Pages) {
	s.handle("GET /ask/run/{name...}", actingAs(access.Operator, s.read(p.AskRun)))
	s.handle("GET /ask/backfill/{name...}", actingAs(access.Operator, s.read(p.AskBackfill)))
	s.handle("GET /ask/repair/{name...}", actingAs(access.Operator, s.read(p.AskRepair)))
	s.handle("GET /ask/timer/{name...}", actingAs(access.Operator, s.read(p.AskTimer)))
	s.handle("GET /ask/mark/{id}", actingAs(access.Operator, s.read(p.AskMark)))
	s.handle("POST /act", s.posting(access.Operator, p.Act))
	s.handle("POST /ask/run/{name...}", s.posting(access.Operator, p.RunWith))
	s.handle("POST /ask/backfill/{name...}", s.posting(access.Operator, p.Backfill))
	s.handle("POST /ask/timer/{name...}", s.posting(access.Operator, p.SetTimer))
	s.handle("POST /timers/{name...}", s.posting(access.Operator, p.CancelTimer))
	s.handle("POST /ask/mark/{id}", s.posting(access.Operator, p.MarkSucceeded))
	s.handle("POST /backfills/{step}/{name...}", s.posting(access.Operator, p.ChangeBackfill))
	s.handle("POST /ask/repair/{name...}", s.posting(access.Operator, p.Repair))
	s.handle("POST /ask/chain", s.posting(access.Operator, p.StartChain))
}

func (s *Site) calendarRoutes(p calendar.Pages) {
	s.handle("GET /timeline", s.read(byLabel(p.Timeline)))
	s.handle("GET /calendar", s.read(byLabel(p.Calendar)))
	s.handle("GET /load", s.read(byLabel(p.Load)))
}

func (s *Site) editorRoutes(p editor.Pages) {
	s.handle("GET /edit", actingAs(access.Editor, s.read(p.Edit)))
	s.handle("GET /edit/{name...}", actingAs(access.Editor, s.read(p.Edit)))
	s.handle("POST /edit/preview", s.posting(access.Editor, p.Preview))
	s.handle("POST /edit/{name...}", s.posting(access.Editor, p.Save))
}

func (s *Site) graphRoutes(p graph.Pages) {
	s.handle("GET /graph/{name...}", s.read(p.Graph))
}

func (s *Site) jobsRoutes(p jobs.Pages) {
	s.handle("GET /jobs", s.read(p.List))
	s.handle("GET /jobs/{name...}", s.read(p.Job))
	s.handle("GET /timers/{name...}", s.read(p.Timers))
	s.handle("GET /find", s.reading(p.Find))
	s.handle("GET /labels", s.read(p.Labels))
}

func (s *Site) manualRoutes(p manual.Pages) {
	s.handle("GET "+manual.Path+"{name...}", s.reading(p.Manual))
}

func (s *Site) overviewRoutes(p overview.Pages) {
	s.handle("GET /{$}", s.read(byLabel(p.Overview)))
}

func (s *Site) runsRoutes(p runs.Pages) {
	s.handle("GET /runs", s.read(p.List))
	s.handle("GET /runs/{id}", s.read(p.Run))
	s.handle("GET /chains/{chain}", s.read(p.Chain))
	s.handle("GET /dead", s.read(byLabel(p.DeadLetters)))
	s.handle("GET /report", s.read(p.Report))
	s.handle("GET /report.csv", s.reading(p.ReportCSV))
	s.handle("GET /ask/delete-output/{id}", actingAs(access.Operator, s.read(p.AskDeleteOutput)))
	s.handle("GET /runs/{id}/log", s.reading(p.Download))
	s.handle("GET /runs/{id}/lines", s.reading(p.LogLines))
	s.handle("GET /runs/{id}/follow", s.reading(p.Follow))
	s.handle("POST /ask/delete-output/{id}", s.posting(access.Operator, p.DeleteOutput))
	s.handle("POST /chains/{chain}/{step}", s.posting(access.Operator, p.ChangeChain))
}

func (s *Site) systemRoutes(p system.Pages) {
	s.handle("GET "+auth.LoginPath, p.Login)
	s.handle("GET /members", s.read(p.Members))
	s.handle("GET /hosts/{name...}", s.read(p.Host))
	s.handle("GET /hosts", s.read(p.JoinedHosts))
	s.handle("GET /tokens", s.read(p.Tokens))
	s.handle("GET /kafka", s.read(p.Kafka))
	s.handle("GET /audit", s.read(p.Audit))
	s.handle("GET /notices", s.read(p.NoticeLog))
	s.handle("POST /notices/test", s.posting(access.Operator, p.Once("/notices", p.TestTarget)))
	s.handle("POST /tokens", s.administering(p.Once("/tokens", p.CreateToken)))
	s.handle("POST /tokens/rotate", s.administering(p.Once("/tokens", p.RotateToken)))
	s.handle("POST /tokens/revoke", s.administering(p.RevokeToken))
	s.handle("POST /hosts", s.administering(p.Once("/hosts", p.AddHost)))
	s.handle("POST /hosts/{step}", s.administering(p.ChangeHost))
}
