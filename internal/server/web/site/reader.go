package site

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// The names of the cookies for the reader's preferences and for flashes. They hold
// no secrets, and unknown values are ignored.
const (
	ZoneCookie  = "belfry_zone"
	themeCookie = "belfry_theme"
	FlashCookie = "belfry_flash"
)

// Reader is the person who reads a page, with their preferences.
type Reader struct {
	Who   access.Principal
	theme string // light, dark or auto
	Clock view.Clock
	// OwnZone is the zone of the browser. The address of a page may name another for Clock.
	OwnZone string
	Label   string // filters the pages about many jobs; empty for all jobs
	Turn    int64  // the latest change when the page began to be made

	operable operable
}

// ReaderOf reads a request. Without a cookie times are those of UTC.
func (s *Env) ReaderOf(r *http.Request) Reader {
	rd := Reader{Who: access.Of(r.Context()), theme: "auto", Label: labelOf(r), Clock: view.Clock{Now: s.Now(), Zone: time.UTC}}
	rd.operable = s.operableFor(r.Context())
	if s.Ingester != nil {
		rd.Turn = s.Ingester.Sequence()
	}
	if c, err := r.Cookie(themeCookie); err == nil && slices.Contains([]string{"light", "dark"}, c.Value) {
		rd.theme = c.Value
	}
	if c, err := r.Cookie(ZoneCookie); err == nil && len(c.Value) < 64 {
		rd.Clock.Zone = s.zone(c.Value)
	}
	rd.OwnZone = rd.Clock.Zone.String()
	// An address with a period means the same instants to everybody who opens it.
	if name := r.URL.Query().Get("zone"); name != "" && len(name) < 64 {
		rd.Clock.Zone = s.zone(name)
	}
	return rd
}

// maxZones is the number of time zones that are cached; there are some 600 names.
const maxZones = 1000

// zone returns the zone with that name, or UTC if there is none.
func (s *Env) zone(name string) *time.Location {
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

// CoversCluster reports whether the reader's scope allows jobs of a cluster.
func (rd Reader) CoversCluster(name string) bool { return rd.Who.Scope.CoversCluster(name) }

// On returns the reader of a page about one job, with only the role that it has for that job.
func (rd Reader) On(j *job.Job) Reader {
	rd.Who = rd.Who.On(j.Cluster, j.Labels)
	return rd
}

// Rights describes the reader's roles.
func (rd Reader) Rights() string {
	if len(rd.Who.Grants) == 0 && !rd.Who.Scope.Whole() {
		return string(rd.Who.Role) + " of some jobs"
	}
	var all []string
	for _, g := range rd.Who.Grants {
		all = append(all, strings.TrimSpace(string(g.Role)+" "+tokens.ScopeText(g.Scope)))
	}
	return cmp.Or(strings.Join(all, "; "), string(rd.Who.Role))
}

// Shown returns a job as the reader may see it: only editors see the values of
// variables and the standard input.
func (rd Reader) Shown(j job.Job) job.Job {
	if rd.On(&j).Edits() {
		return j
	}
	_, hidden := audit.Hide(nil, &j)
	return *hidden
}

// Seen returns the definitions of a job as the reader may see them.
func (rd Reader) Seen(all []history.Definition) []history.Definition {
	for i := range all {
		all[i].Job.Job = rd.Shown(all[i].Job.Job)
	}
	return all
}

// Operates reports whether the reader is an operator of any job.
func (rd Reader) Operates() bool { return rd.Who.For(access.Operator).May(access.Operator) == nil }

// Administers reports whether the reader may manage tokens and hosts.
func (rd Reader) Administers() bool { return rd.Who.MayAll(access.Admin) == nil }

// Edits reports whether the reader is an editor of any job.
func (rd Reader) Edits() bool { return rd.Who.For(access.Editor).May(access.Editor) == nil }

// Author returns the reader as the audit log names them.
func (rd Reader) Author() access.Principal {
	who := rd.Who
	who.Via = access.Web
	return who
}
