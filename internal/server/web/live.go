package web

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

const (
	// settle is how long changes are collected before the page is notified.
	settle = 150 * time.Millisecond
	// refreshEvery is the least time between two such messages.
	refreshEvery = time.Second
)

// changes tells a page that it is out of date. The page then requests itself
// again, so there is only one way to render a change.
func (s *Site) changes(w http.ResponseWriter, r *http.Request) {
	if s.env.Ingester == nil {
		w.WriteHeader(http.StatusNoContent) // which ends an EventSource
		return
	}
	filter := changesFilter(r.URL.Query())
	if err := cmp.Or(s.mayFollow(r.Context(), &filter), auth.BeginStream(r.Context())); err != nil {
		s.env.Refuse(w, r, err)
		return
	}
	turn, err := strconv.ParseInt(cmp.Or(r.Header.Get("Last-Event-ID"), r.URL.Query().Get("turn")), 10, 64)
	if err != nil {
		turn = s.env.Ingester.Sequence()
	}
	l := s.env.Ingester.ListenFrom(filter, turn)
	defer l.Close()
	st := site.NewStream(w)
	first := "open"
	if l.Resync() {
		first = "changed"
	}
	if st.Send(first, "", "1") != nil {
		return
	}
	s.sendChanges(r, st, l)
}

// mayFollow returns an error if the reader may not see the job or the run whose
// changes are asked for.
func (s *Site) mayFollow(ctx context.Context, f *ingest.Filter) error {
	switch {
	case f.Run != "":
		_, err := s.env.RunDetail(ctx, string(f.Run))
		return err
	case f.Job != "":
		return s.env.MayRead(ctx, f.Job)
	}
	return nil
}

// sendChanges reports changes until the client is gone. The ID of a message is the sequence number up
// to which the page is new once it has been requested again.
func (s *Site) sendChanges(r *http.Request, st *site.Stream, l *ingest.Listener) {
	var due <-chan time.Time // when to notify the page, if anything has changed
	last := time.Now().Add(-refreshEvery)
	screen := l.Screen(s.env.Client())
	pause := time.NewTicker(site.StreamPause)
	defer pause.Stop()
	var look <-chan time.Time
	members := r.URL.Query().Get("members")
	if members != "" {
		look = time.Tick(refreshEvery)
	}
	for {
		select {
		case <-r.Context().Done():
			return
		case e, ok := <-l.C():
			c, err := screen.Change(r.Context(), e)
			if !ok || err != nil {
				return // the browser comes again, and resumes
			}
			if due == nil && (c != nil || e.Resync) {
				due = time.After(max(settle, refreshEvery-time.Since(last)))
			}
		case <-look:
			if now := s.env.MembersDigest(r.Context()); now != members && due == nil {
				members, due = now, time.After(settle)
			}
		case <-due:
			due, last = nil, time.Now()
			if st.Send("changed", strconv.FormatInt(s.env.Ingester.Sequence(), 10), "1") != nil {
				return
			}
		case <-pause.C:
			if st.Heartbeat() != nil {
				return
			}
		}
	}
}

// changesFilter reads which changes concern a page.
func changesFilter(v url.Values) ingest.Filter {
	f := ingest.Filter{Job: v.Get("job"), Run: run.ID(v.Get("run")), Deletions: true}
	switch kind := history.Kind(v.Get("kind")); kind {
	case history.KindMember, history.KindAudit, history.KindDead, history.KindNotice:
		f.Kinds = []history.Kind{kind}
	case history.KindRun, history.KindJob, history.KindOutput:
	}
	return f
}
