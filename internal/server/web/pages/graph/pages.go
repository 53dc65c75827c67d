package graph

import (
	"embed"

	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// Templates has the HTML of the pages.
//
//go:embed templates/*.html
var Templates embed.FS

// Pages has a method for each route of the group.
type Pages struct{ *site.Env }
