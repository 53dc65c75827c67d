package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
)

// appearWait is how long to wait for a run that was just requested.
const appearWait = 10 * time.Second

type logsInput struct {
	RunNamed
	Attempt int    `query:"attempt" minimum:"0" maximum:"1000000" doc:"Only output of this attempt."`
	Format  string `query:"format" enum:"text,chunks" default:"text" doc:"text: the output as written. chunks: its records, one per line."`
	Follow  bool   `query:"follow" doc:"Follow the output until the run has ended, as server-sent events: output with a record, and finally end with the run. If output is missing, warning comes before end."`
	LastID  string `header:"Last-Event-Id" maxLength:"100" doc:"Continue after this event."`
}

func (s *server) logs() {
	register(s, operation{
		id: "get-logs", route: routes.GetLogs, tag: "Runs", role: access.Viewer, errors: []int{http.StatusNotFound, http.StatusConflict},
		summary: "Get or follow the output of a run",
	}, s.log)
	register(s, operation{
		id: "delete-logs", route: routes.DeleteLogs, tag: "Runs", role: access.Operator, errors: []int{http.StatusNotFound},
		summary: "Delete the output of a run",
		about:   "The run must have ended. Its output and all excerpts are no longer shown or sent. The response says what remains.",
	}, s.deleteLog)
}

type deleteLogOutput struct{ Body output.Deleted }

func (s *server) deleteLog(ctx context.Context, who access.Principal, in *RunNamed) (*deleteLogOutput, error) {
	r, err := s.Reader.Run(ctx, in.Run)
	if err != nil {
		return nil, err
	}
	deleted, err := s.Writer(who).DeleteOutput(ctx, runs.OutputRefOf(&r))
	return &deleteLogOutput{deleted}, err
}

func (s *server) log(ctx context.Context, _ access.Principal, in *logsInput) (*huma.StreamResponse, error) {
	after, err := chunkID(in.LastID)
	if err != nil {
		return nil, err
	}
	if in.Follow {
		if err := auth.BeginStream(ctx); err != nil {
			return nil, err
		}
	}
	d, err := s.appeared(ctx, in)
	if err != nil {
		return nil, err
	}
	if d.Run.IsParent() && !in.Follow {
		return nil, huma.Error409Conflict("run " + string(d.Run.ID) + " has no output of its own. Request the output of one of the runs in its field hosts")
	}
	if in.Follow {
		return &huma.StreamResponse{Body: func(hc huma.Context) { s.followLog(hc, in, d, after) }}, nil
	}
	ctx, release, err := s.Kafka.Topics.Downloads.Take(ctx) // now, because a stream cannot be refused
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, release)
	return &huma.StreamResponse{Body: func(hc huma.Context) { s.wholeLog(ctx, hc, in, d) }}, nil
}

// appeared returns a run. It waits for one that was just requested if the
// output is to be followed.
func (s *server) appeared(ctx context.Context, in *logsInput) (history.RunDetail, error) {
	limit := time.NewTimer(appearWait)
	defer limit.Stop()
	again := time.NewTicker(appearWait / 100)
	defer again.Stop()
	for {
		d, err := s.History.RunDetail(ctx, in.Run)
		if !in.Follow || !errors.As(err, new(*runs.NotFoundError)) {
			return d, err
		}
		select {
		case <-ctx.Done():
			return d, ctx.Err()
		case <-limit.C:
			return d, err
		case <-again.C:
		}
	}
}

// wholeLog sends everything that a run has written so far.
func (s *server) wholeLog(ctx context.Context, hc huma.Context, in *logsInput, d history.RunDetail) {
	_, w := humago.Unwrap(hc)
	rc := http.NewResponseController(w)
	kind := "text/plain; charset=utf-8"
	if in.Format == "chunks" {
		kind = "application/jsonl"
	}
	w.Header().Set("Content-Type", kind)
	w.Header().Set("Content-Disposition", `inline; filename="`+string(d.Run.ID)+`.log"`)
	w.Header().Set("Content-Security-Policy", "default-src 'none'; sandbox")
	if d.Run.Cluster == "" {
		return // it was never enqueued and wrote nothing
	}
	var start output.LogStart
	var end output.LogEnd
	err := s.Kafka.WithHistory(s.History).Output(ctx, runs.OutputRefOf(&d.Run), in.Attempt, func(o run.Output) error {
		end.Add(&o)
		afterGap := start.Add(&o)
		if afterGap && in.Format != "chunks" { // chunks have their numbers
			w.Header().Add("Warning", warningHeader(output.StartExpired))
		}
		_ = rc.SetWriteDeadline(time.Now().Add(streamWait)) // as in stream.write
		if in.Format == "chunks" {
			line, err := topic.Marshal(o)
			if err == nil {
				_, err = w.Write(append(line, '\n'))
			}
			return err
		}
		if o.CutBytes > 0 {
			if _, err := fmt.Fprintf(w, "\n[belfry: %d bytes are missing here]\n", o.CutBytes); err != nil {
				return err
			}
		}
		_, err := w.Write(bytes.ToValidUTF8(o.Data, []byte("\uFFFD")))
		return err
	})
	if err != nil {
		s.Log.Warn("the download of a run's output was interrupted. The stored output is not affected, so the client can try again", "run", d.Run.ID, "error", err)
		panic(http.ErrAbortHandler) // so that the reader notices
	}
	if missing := end.Missing(&d.Run, in.Attempt); missing != "" && start.Seen && in.Format != "chunks" {
		_, _ = fmt.Fprintf(w, "\n[belfry: %s]\n", missing) // the client may have disconnected
	}
	if !start.Seen && in.Attempt == 0 && in.Format != "chunks" && output.WroteOutput(&d.Run) {
		w.Header().Add("Warning", warningHeader(output.OutputExpired))
	}
}

// chunk is the position of an event in the output of a run: its attempt, and
// its number in the attempt.
type chunk struct{ attempt, seq int }

func (c chunk) String() string { return fmt.Sprintf("%d-%d", c.attempt, c.seq) }

func (c chunk) before(o *run.Output) bool {
	return c.attempt < o.Attempt || c.attempt == o.Attempt && c.seq < o.Seq
}

// chunkID parses the ID of an event. An empty ID is before all others.
func chunkID(text string) (chunk, error) {
	if text == "" {
		return chunk{0, -1}, nil
	}
	left, right, ok := strings.Cut(text, "-")
	attempt, err := strconv.Atoi(left)
	seq, err2 := strconv.Atoi(right)
	if !ok || err != nil || err2 != nil {
		return chunk{}, field("header.Last-Event-ID", "is not the ID of an event in this stream", text)
	}
	return chunk{attempt, seq}, nil
}

// following sends the output of a run until the run has ended.
type following struct {
	s     *server
	st    *stream
	in    *logsInput
	id    run.ID
	after chunk // the last chunk sent
	seen  output.LogEnd
}

func (s *server) followLog(hc huma.Context, in *logsInput, d history.RunDetail, after chunk) {
	r, _ := humago.Unwrap(hc)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	ends := s.Ingester.Listen(ingest.Filter{Kinds: []history.Kind{history.KindRun}, Run: d.Run.ID}, "")
	defer ends.Close()
	live, err := s.Ingester.Live(ctx, d.Run.ID)
	if err != nil {
		s.Log.Warn("cannot stream the live output of a run to a client", "run", d.Run.ID, "error", err)
		panic(http.ErrAbortHandler)
	}
	defer live.Close()
	f := &following{s: s, st: begin(hc), in: in, id: d.Run.ID, after: after}
	if f.st.live() != nil {
		return
	}
	// The run history only keeps the end of long output.
	if live.Before() > 0 && d.Run.Cluster != "" {
		if err := s.Kafka.Output(ctx, runs.RefOf(&d.Run), in.Attempt, func(o run.Output) error { return f.send(ctx, o) }); err != nil {
			return
		}
	}
	f.run(ctx, live, ends)
	if live.Behind() || ends.Behind() {
		_ = f.st.send("", "behind", struct{}{}) // the client may have disconnected
	}
}

// send sends a chunk unless it was sent before.
func (f *following) send(ctx context.Context, o run.Output) error {
	f.seen.Add(&o)
	if !f.after.before(&o) || f.in.Attempt != 0 && o.Attempt != f.in.Attempt {
		return nil
	}
	if o.Attempt != f.after.attempt {
		if err := f.s.Ingester.CheckRun(ctx, f.s.Client, f.id); err != nil {
			return err
		}
	}
	f.after = chunk{o.Attempt, o.Seq}
	return f.st.send(f.after.String(), "output", o)
}

// run sends new output until both the run and its output have ended.
func (f *following) run(ctx context.Context, live *ingest.Live, ends *ingest.Listener) {
	tick := time.NewTicker(heartbeat)
	defer tick.Stop()
	var closing <-chan time.Time
	end, ended, err := f.ended(ctx)
	if err != nil {
		return
	}
	for {
		if f.seen.Reached(&end.Run) {
			f.finish(&end.Run)
			return
		}
		if ended && closing == nil {
			limit := time.NewTimer(output.Patience(&end.Run, f.s.Now()))
			defer limit.Stop()
			closing = limit.C
		}
		select {
		case <-ctx.Done():
			return
		case <-closing:
			f.finish(&end.Run)
			return
		case <-tick.C:
			err = f.st.live()
		case o, ok := <-live.C():
			if !ok {
				return
			}
			err = f.send(ctx, o)
		case _, ok := <-ends.C():
			if !ok {
				return
			}
			end, ended, err = f.ended(ctx)
		}
		if err != nil {
			return
		}
	}
}

// finish sends the ended run, after a warning if its output is incomplete. The client may have disconnected.
func (f *following) finish(r *ledger.Run) {
	if missing := f.seen.Missing(r, f.in.Attempt); missing != "" {
		_ = f.st.send("", "warning", map[string]string{"warning": missing})
	}
	_ = f.st.send("", "end", r)
}

// ended reports whether the run has ended.
func (f *following) ended(ctx context.Context) (history.RunDetail, bool, error) {
	d, err := f.s.History.RunDetail(ctx, string(f.id))
	return d, err == nil && d.Run.Ended(), err
}
