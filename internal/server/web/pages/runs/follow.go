package runs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/ingest"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// gather is how long lines are collected before they are sent together.
const gather = 20 * time.Millisecond

// Follow streams the output of a run as lines of HTML: first the kept output, then
// new output, and the event "end" after the run has ended. Each connection starts
// from the beginning, and the event "reset" tells the page to clear the log. The event
// "unfinished" has the lines without a line break, which the next event replaces.
func (s Pages) Follow(w http.ResponseWriter, r *http.Request) {
	d, err := s.RunDetail(r.Context(), r.PathValue("id"))
	if err == nil {
		err = auth.BeginStream(r.Context())
	}
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	if s.Ingester == nil {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	ends := s.Ingester.Listen(ingest.Filter{Run: d.Row.ID, Kinds: []history.Kind{history.KindRun}}, "")
	defer ends.Close()
	live, err := s.Ingester.Live(r.Context(), d.Row.ID)
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	defer live.Close()
	f := follower{stream: site.NewStream(w), lines: newLogRenderer()}
	f.check = func() error { return s.Ingester.CheckRun(r.Context(), s.Client(), d.Row.ID) }
	if f.stream.Send("reset", "", "1") != nil {
		return
	}
	if live.Before() > 0 {
		f.pending, f.lines.midway = append(f.pending, earlierLine()), true
	}
	f.detail = func() (history.RunDetail, error) { return s.History.RunDetail(r.Context(), string(d.Row.ID)) }
	f.now = s.Now
	if f.readRun() == nil { // it may have ended before we began to listen
		f.run(r.Context(), live, ends)
	}
}

// follower sends lines to one reader.
type follower struct {
	stream  *site.Stream
	lines   *logRenderer
	pending []logLine
	shown   string           // the unfinished lines that the page has
	check   func() error     // whether the reader may see another attempt
	due     <-chan time.Time // when to send what is pending
	ended   <-chan time.Time // when to stop waiting for output

	detail  func() (history.RunDetail, error)
	now     func() time.Time
	current ledger.Run
	seen    output.LogEnd
}

// readRun looks at the run after a change. A failed attempt does not end it, because a retry may follow.
func (f *follower) readRun() error {
	d, err := f.detail()
	if err != nil {
		return err
	}
	f.current = d.Run
	if d.Run.Ended() && f.ended == nil {
		f.ended = time.After(output.Patience(&d.Run, f.now()))
	}
	return nil
}

// finish sends the rest of the output, and says if that is incomplete.
func (f *follower) finish() {
	f.pending = append(f.pending, f.lines.flush()...)
	f.pending = append(f.pending, missingLines(&f.seen, &f.current)...)
	if f.send() == nil {
		_ = f.stream.Send("end", "", "1") // the reader may be gone
	}
}

func (f *follower) run(ctx context.Context, live *ingest.Live, ends *ingest.Listener) {
	pause := time.NewTicker(site.StreamPause)
	defer pause.Stop()
	for {
		// A run without counted output gets the least patience too, because not every worker counts it.
		complete := f.seen.Reached(&f.current) && f.current.LastToWrite() > 0
		if complete && len(live.C()) == 0 {
			f.finish()
			return
		}
		select {
		case <-ctx.Done():
			return
		case chunk, ok := <-live.C():
			if !ok {
				return // too slow, or the server ends: the browser comes again
			}
			if chunk.Attempt != f.lines.attempt && f.check() != nil {
				return
			}
			f.seen.Add(&chunk)
			f.pending = append(f.pending, f.lines.add(chunk)...)
			if f.due == nil {
				f.due = time.After(gather)
			}
		case <-f.due:
			if f.send() != nil {
				return
			}
		case _, ok := <-ends.C():
			if !ok || f.readRun() != nil {
				return
			}
		case <-f.ended:
			f.finish()
			return
		case <-pause.C:
			if f.stream.Heartbeat() != nil {
				return
			}
		}
	}
}

func (f *follower) send() error {
	f.due = nil
	if len(f.pending) > 0 {
		text := markup(f.pending)
		f.pending, f.shown = nil, ""
		if err := f.stream.Send("lines", "", text); err != nil {
			return err
		}
	}
	unfinished := markup(f.lines.unfinished())
	if unfinished == f.shown {
		return nil
	}
	f.shown = unfinished
	return f.stream.Send("unfinished", "", unfinished)
}

// errGone stops reading output after the client has gone.
var errGone = errors.New("the reader is gone")

// Download writes the whole output of a run, byte for byte. With the parameter notes, which the page sets,
// it adds a note wherever a part is missing, and between attempts.
func (s Pages) Download(w http.ResponseWriter, r *http.Request) {
	d, err := s.RunDetail(r.Context(), r.PathValue("id"))
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	// The output must never be rendered as a page, so it is plain text to be saved.
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="`+string(d.Row.ID)+`.log"`)
	out := logFile{w: w, notes: r.URL.Query().Has("notes")}
	var start output.LogStart
	if s.Direct != nil {
		found := runs.Ref{ID: d.Row.ID, Job: d.Row.Job, Due: d.Row.Due, Cluster: d.Row.Cluster}
		err = s.Direct.Output(r.Context(), found, 0, func(o run.Output) error {
			afterGap := start.Add(&o)
			if afterGap {
				out.noteGap(output.StartExpired)
			}
			return out.writeChunk(&o)
		})
	}
	switch {
	case errors.Is(err, errGone):
	case err != nil:
		s.Log.Warn("the output of a run could not be read", "run", d.Row.ID, "error", err)
		writeNote(w, "the rest could not be read from Kafka")
	case s.Direct == nil, !start.Seen && out.notes:
		out.writeTail(&d)
	}
	if missing := out.end.Missing(&d.Run, 0); missing != "" && out.attempt != 0 && err == nil {
		out.noteGap(missing)
	}
}

// logFile is a download. notes says that it marks the missing parts.
type logFile struct {
	w       io.Writer
	notes   bool
	attempt int // of the last chunk
	end     output.LogEnd
}

func (out *logFile) noteGap(text string) {
	if out.notes {
		writeNote(out.w, text)
	}
}

// writeTail writes what the history has of an output that is not in Kafka.
func (out *logFile) writeTail(d *history.RunDetail) {
	switch {
	case d.Tail.Before > 0:
		out.noteGap(output.StartExpired)
	case len(d.Tail.Chunks) == 0 && output.WroteOutput(&d.Run):
		out.noteGap(output.OutputExpired)
	}
	for i := range d.Tail.Chunks {
		_ = out.writeChunk(&d.Tail.Chunks[i]) // the reader may be gone
	}
}

func (out *logFile) writeChunk(o *run.Output) error {
	if out.attempt != 0 && o.Attempt != out.attempt {
		out.noteGap(fmt.Sprintf("attempt %d", o.Attempt))
	}
	out.attempt = o.Attempt
	out.end.Add(o)
	if o.CutBytes > 0 {
		out.noteGap(fmt.Sprintf("%d bytes are missing here", o.CutBytes))
	}
	if _, err := out.w.Write(o.Data); err != nil {
		return errGone
	}
	return nil
}

func writeNote(w io.Writer, text string) {
	_, _ = fmt.Fprintf(w, "\n[belfry: %s]\n", text) // the reader may be gone
}
