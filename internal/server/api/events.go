package api

import (
	"context"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
)

type eventsInput struct {
	Kind    []string `query:"kind,explode" maxItems:"6" enum:"run,job,dead,member,audit,notice" doc:"Only changes of these kinds. Default: all except member."`
	Job     string   `query:"job" maxLength:"200" doc:"Only changes of this job."`
	Cluster string   `query:"cluster" maxLength:"100" doc:"Only changes of this cluster."`
	Run     string   `query:"run" maxLength:"64" doc:"Only changes of this run."`
	LastID  string   `header:"Last-Event-Id" maxLength:"60000" doc:"Continue after this event; works on any server."`
}

func (s *server) events() {
	register(s, operation{
		id: "follow-events", route: routes.FollowEvents, tag: "Events", role: access.Viewer,
		summary: "Follow changes as server-sent events",
		about: "The event's name says what has changed, and its data has the details. After the event \"anew\", changes may have been missed, so " +
			"reload your lists. A client that reads too slowly gets the event \"behind\" and is disconnected. It can reconnect with Last-Event-ID.",
	}, s.follow)
}

func (s *server) follow(ctx context.Context, who access.Principal, in *eventsInput) (*huma.StreamResponse, error) {
	if err := auth.BeginStream(ctx); err != nil {
		return nil, err
	}
	f := ingest.Filter{Job: in.Job, Cluster: in.Cluster, Run: run.ID(in.Run)}
	for _, k := range in.Kind {
		f.Kinds = append(f.Kinds, history.Kind(k))
	}
	return &huma.StreamResponse{Body: func(hc huma.Context) {
		r, _ := humago.Unwrap(hc)
		l := s.Ingester.Listen(f, in.LastID)
		defer l.Close()
		st := begin(hc)
		first := st.live()
		if l.Resync() {
			first = st.send("", "anew", struct{}{})
		}
		if first != nil {
			return
		}
		screen := l.Screen(s.Client)
		forward(r.Context(), st, l.C(), func(e ingest.Event) (bool, error) {
			c, err := screen.Change(r.Context(), e)
			switch {
			case e.Resync:
				err = st.send(e.ID, "anew", struct{}{})
			case c != nil:
				err = st.send(e.ID, string(c.Kind), withoutValues(who, c))
			}
			return false, err
		})
		if l.Behind() {
			_ = st.send("", "behind", struct{}{}) // the client may have disconnected
		}
	}}, nil
}

// withoutValues returns a change without what only editors can see.
func withoutValues(who access.Principal, c *history.Change) *history.Change {
	if c.Dead == nil || who.Role.Includes(access.Editor) {
		return c
	}
	own, letter := *c, *c.Dead
	hideRun(&letter.DeadLetter)
	own.Dead = &letter
	return &own
}
