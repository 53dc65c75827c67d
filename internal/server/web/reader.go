package web

import (
	"net/http"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/tzdata"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// The names of the cookies for the reader's preferences and for flashes. They hold
// no secrets, and unknown values are ignored.
const (
	zoneCookie  = "belfry_zone"
	themeCookie = "belfry_theme"
	flashCookie = "belfry_flash"
)

// reader is the person who reads a page, with their preferences.
type reader struct {
	Who   access.Principal
	theme string // light, dark or auto
	clock clock
	Turn  int64 // the latest change when the page began to be made
}

// readerOf reads a request. Without a cookie times are those of UTC.
func (s *Site) readerOf(r *http.Request) reader {
	rd := reader{Who: access.Of(r.Context()), theme: "auto", clock: clock{now: s.now(), zone: time.UTC}}
	if s.o.Ingester != nil {
		rd.Turn = s.o.Ingester.Sequence()
	}
	if c, err := r.Cookie(themeCookie); err == nil && slices.Contains([]string{"light", "dark"}, c.Value) {
		rd.theme = c.Value
	}
	if c, err := r.Cookie(zoneCookie); err == nil && len(c.Value) < 64 {
		rd.clock.zone = s.zone(c.Value)
	}
	return rd
}

// maxZones is the number of time zones that are cached; there are some 600 names.
const maxZones = 1000

// zone returns the zone with that name, or UTC if there is none.
func (s *Site) zone(name string) *time.Location {
	s.mu.Lock()
	defer s.mu.Unlock()
	if z, ok := s.zones[name]; ok {
		return z
	}
	z, err := tzdata.Load(name)
	if err != nil || len(s.zones) >= maxZones {
		return time.UTC
	}
	s.zones[name] = z
	return z
}

// coversCluster reports whether the reader's scope allows jobs of a cluster.
func (rd reader) coversCluster(name string) bool {
	return rd.Who.Scope.Covers(name, rd.Who.Scope.Labels)
}

// shown returns a job as the reader may see it: only editors see the values of
// variables and the standard input.
func (rd reader) shown(j job.Job) job.Job {
	if rd.Edits() {
		return j
	}
	_, hidden := audit.Hide(nil, &j)
	return *hidden
}

// seen returns the definitions of a job as the reader may see them.
func (rd reader) seen(all []history.Definition) []history.Definition {
	for i := range all {
		all[i].Job.Job = rd.shown(all[i].Job.Job)
	}
	return all
}

// Operates reports whether the reader's role includes operator.
func (rd reader) Operates() bool { return rd.Who.Role.Includes(access.Operator) }

// Administers reports whether the reader may manage tokens and hosts.
func (rd reader) Administers() bool { return rd.Who.MayAll(access.Admin) == nil }

// Edits reports whether the reader's role includes editor.
func (rd reader) Edits() bool { return rd.Who.Role.Includes(access.Editor) }
