package web

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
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
	if s.o.Ingester == nil {
		w.WriteHeader(http.StatusNoContent) // which ends an EventSource
		return
	}
	filter := changesFilter(r.URL.Query())
	if err := cmp.Or(s.mayFollow(r.Context(), &filter), auth.BeginStream(r.Context())); err != nil {
		s.refuse(w, r, err)
		return
	}
	turn, err := strconv.ParseInt(cmp.Or(r.Header.Get("Last-Event-ID"), r.URL.Query().Get("turn")), 10, 64)
	if err != nil {
		turn = s.o.Ingester.Sequence()
	}
	l := s.o.Ingester.ListenFrom(filter, turn)
	defer l.Close()
	st := newStream(w)
	first := "open"
	if l.Resync() {
		first = "changed"
	}
	if st.send(first, "", "1") != nil {
		return
	}
	s.sendChanges(r, st, l)
}

// mayFollow returns an error if the reader may not see the job or the run whose
// changes are asked for.
func (s *Site) mayFollow(ctx context.Context, f *ingest.Filter) error {
	switch {
	case f.Run != "":
		_, err := s.detail(ctx, string(f.Run))
		return err
	case f.Job != "":
		return s.mayRead(ctx, f.Job)
	}
	return nil
}

// sendChanges reports changes until the client is gone. The ID of a message is the sequence number up
// to which the page is new once it has been requested again.
func (s *Site) sendChanges(r *http.Request, st *stream, l *ingest.Listener) {
	var due <-chan time.Time // when to notify the page, if anything has changed
	last := time.Now().Add(-refreshEvery)
	screen := l.Screen(s.client())
	pause := time.NewTicker(streamPause)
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
			if now := s.membersDigest(r.Context()); now != members && due == nil {
				members, due = now, time.After(settle)
			}
		case <-due:
			due, last = nil, time.Now()
			if st.send("changed", strconv.FormatInt(s.o.Ingester.Sequence(), 10), "1") != nil {
				return
			}
		case <-pause.C:
			if st.heartbeat() != nil {
				return
			}
		}
	}
}

// changesFilter reads which changes concern a page.
func changesFilter(v url.Values) ingest.Filter {
	f := ingest.Filter{Job: v.Get("job"), Run: run.ID(v.Get("run"))}
	switch kind := history.Kind(v.Get("kind")); kind {
	case history.KindMember, history.KindAudit, history.KindDead, history.KindNotice:
		f.Kinds = []history.Kind{kind}
	case history.KindRun, history.KindJob, history.KindOutput:
	}
	return f
}

// membersDigest changes when a member comes, goes or has other shards or problems. The overview passes it
// to its stream: it cannot follow heartbeats, which are too many, and a member that dies sends none.
func (s *Site) membersDigest(ctx context.Context) string {
	roster, _ := s.o.Reader.Members(ctx, admin.MemberFilter{}) // after an error, the digest differs too
	text := fmt.Append(nil, roster.Unowned, len(roster.Closed), s.o.History.Delivery(ctx))
	for i := range roster.Members {
		m := &roster.Members[i]
		text = fmt.Appendln(text, m.ID, m.Status, m.Runs.Total)
	}
	text = fmt.Append(text, diagnosis.Check(&diagnosis.Facts{Now: s.now(), Members: roster, JobsUnknown: true, Limited: true}))
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE(text)), 16)
}
