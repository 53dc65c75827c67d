package runs

import (
	"bytes"
	"fmt"
	"html/template"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// logLine is a line of a log. HTML comes from package terminal.
type logLine struct {
	Class string // "e" of stderr, "c" of the rest of a line, noteLine of messages from Belfry
	HTML  template.HTML
	// Unfinished says that the line has no line break yet, and may still change.
	Unfinished bool
}

// noteLine is the class of the lines that the command did not write.
const noteLine = "note-line"

// logRenderer turns chunks of output into lines.
type logRenderer struct {
	attempt int
	streams map[string]*terminal.Renderer
	// midway says that the output before the next chunk is missing.
	midway bool
}

func newLogRenderer() *logRenderer {
	return &logRenderer{streams: map[string]*terminal.Renderer{}}
}

// add takes in a chunk and returns the lines that ended in it.
func (l *logRenderer) add(o run.Output) []logLine {
	var out []logLine
	if o.Attempt != l.attempt {
		out = append(out, l.flush()...)
		if l.attempt != 0 || o.Attempt > 1 {
			out = append(out, said(fmt.Sprintf("attempt %d", o.Attempt)))
		}
		l.attempt = o.Attempt
		clear(l.streams)
	}
	if o.CutBytes > 0 {
		out = append(out, l.flush()...)
		out = append(out, cutLine(o.CutBytes))
	}
	if l.midway && len(o.Data) > 0 {
		o.Data, l.midway = fromLineStart(o.Data), false
	}
	if len(o.Data) > 0 {
		out = append(out, linesOf(o.Stream, l.stream(o.Stream).Write(o.Data))...)
	}
	if o.Last {
		out = append(out, l.flush()...)
	}
	return out
}

// fromLineStart drops the rest of a line, which may begin inside a colour code or a character.
func fromLineStart(data []byte) []byte {
	if _, rest, found := bytes.Cut(data, []byte("\n")); found {
		return rest
	}
	return data[max(0, bytes.IndexAny(data, "\r\x1b")):]
}

// unfinished returns the lines that have no line break yet, such as a progress bar. They may still change.
func (l *logRenderer) unfinished() (out []logLine) {
	for _, name := range []string{"stdout", "stderr"} {
		if line, ok := l.stream(name).Unfinished(); ok {
			out = append(out, linesOf(name, []terminal.Line{line})...)
		}
	}
	return out
}

// flush returns the lines that have no line break yet.
func (l *logRenderer) flush() []logLine {
	var out []logLine
	for _, name := range []string{"stdout", "stderr"} {
		if r := l.streams[name]; r != nil {
			if line, ok := r.Flush(); ok {
				out = append(out, linesOf(name, []terminal.Line{line})...)
			}
		}
	}
	return out
}

// stream returns the renderer of a stream. Unknown streams count as stdout.
func (l *logRenderer) stream(name string) *terminal.Renderer {
	if name != "stderr" {
		name = "stdout"
	}
	if l.streams[name] == nil {
		l.streams[name] = &terminal.Renderer{}
	}
	return l.streams[name]
}

func linesOf(stream string, lines []terminal.Line) []logLine {
	out := make([]logLine, 0, len(lines))
	for _, line := range lines {
		var classes []string
		if stream == "stderr" {
			classes = append(classes, "e")
		}
		if line.Continues {
			classes = append(classes, "c")
		}
		out = append(out, logLine{Class: strings.Join(classes, " "), HTML: template.HTML(line.HTML)})
	}
	return out
}

func said(text string) logLine {
	return logLine{Class: noteLine, HTML: template.HTML(template.HTMLEscapeString(text))}
}

// cutLine stands for output that was not kept. The page's script leaves the search of such a log to the server.
func cutLine(bytes int64) logLine {
	line := said(view.Size(bytes) + " are left out here: the command wrote more than is kept")
	line.HTML = "<span data-cut>" + line.HTML + "</span>"
	return line
}

// missingLines returns a line that says which output of an ended run is missing, or none.
func missingLines(seen *output.LogEnd, r *ledger.Run) []logLine {
	if missing := seen.Missing(r, 0); missing != "" {
		return []logLine{said(missing)}
	}
	return nil
}

// endOfTail returns how complete the output is that the history keeps of a run.
func endOfTail(t *history.Tail) *output.LogEnd {
	var end output.LogEnd
	for i := range t.Chunks {
		end.Add(&t.Chunks[i])
	}
	return &end
}

// earlierLine stands for the part of a log that a page leaves out.
func earlierLine() logLine {
	return logLine{Class: noteLine, HTML: `<button type="button" data-before="">Load earlier lines</button>`}
}

// renderTail renders the output that history keeps of a run.
func renderTail(t history.Tail) []logLine {
	r := newLogRenderer()
	r.midway = t.Before > 0
	var out []logLine
	for _, chunk := range t.Chunks {
		out = append(out, r.add(chunk)...)
	}
	return append(out, r.flush()...)
}

// markup returns lines as HTML without line breaks, as an event needs.
func markup(lines []logLine) string {
	var b strings.Builder
	for _, line := range lines {
		b.WriteString("<div")
		if line.Class != "" {
			b.WriteString(` class="` + line.Class + `"`)
		}
		b.WriteString("><span>" + string(line.HTML) + "</span></div>")
	}
	return b.String()
}
