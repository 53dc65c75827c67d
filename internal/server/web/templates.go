package web

import (
	"io/fs"

	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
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
	"github.com/belfry-cron/belfry/internal/server/web/summary"
)

func templates() site.Templates {
	return site.Templates{
		Shared: []fs.FS{charts.Templates, forms.Templates, listing.Templates, summary.Templates},
		Groups: []fs.FS{
			actions.Templates, calendar.Templates, editor.Templates, graph.Templates, jobs.Templates, manual.Templates, overview.Templates, runs.Templates, system.Templates,
		},
	}
}
