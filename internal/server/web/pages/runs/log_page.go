package runs

import (
	"context"
	"errors"
	"fmt"
	"html"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/output"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

const (
	// LogPageLines is the number of lines on a page of a log.
	LogPageLines = 2000
	// logPageBytes limits the HTML of a page that has more than one line.
	logPageBytes = 512 << 10
)

// logPage selects the last matching lines of a log before a position. Positions count everything
// that is shown as a line, from 1. Numbers count only the lines that the command wrote.
type logPage struct {
	text   string // in lower case
	stderr bool
	before int
	after  int // unless it is zero, the page has the first lines after this position instead

	position, number int
	lines            []placedLine
	bytes            int
	matches          int // in the whole log
	earlier, later   bool
	missing          int64 // bytes of output that the log lacks
	start            output.LogStart
	end              output.LogEnd
}

// placedLine is a line with its place in the whole log.
type placedLine struct {
	logLine
	position, number int
}

func newLogPage(v url.Values) (*logPage, error) {
	p := &logPage{text: strings.ToLower(v.Get("text")), stderr: v.Get("stderr") != "", before: math.MaxInt}
	for name, position := range map[string]*int{"before": &p.before, "after": &p.after} {
		if v.Get(name) == "" {
			continue
		}
		n, err := strconv.Atoi(v.Get(name))
		if err != nil || n < 1 {
			return nil, site.BadRequest("The parameter " + name + " must be a number from 1 on.")
		}
		*position = n
	}
	return p, nil
}

// add takes in the next lines of the log.
func (p *logPage) add(lines []logLine) {
	for _, line := range lines {
		if p.position++; line.Class != noteLine && !strings.Contains(line.Class, "c") {
			p.number++
		}
		if !p.selects(line) {
			continue
		}
		p.matches++
		if p.position <= p.after {
			continue
		}
		isFull := len(p.lines) == LogPageLines || len(p.lines) > 0 && p.bytes+len(line.HTML) > logPageBytes
		if p.position >= p.before || p.after > 0 && (isFull || p.later) {
			p.later = true
			continue
		}
		p.lines, p.bytes = append(p.lines, placedLine{line, p.position, p.number}), p.bytes+len(line.HTML)
		for len(p.lines) > LogPageLines || len(p.lines) > 1 && p.bytes > logPageBytes {
			p.lines, p.bytes, p.earlier = p.lines[1:], p.bytes-len(p.lines[0].HTML), true
		}
	}
}

// addRest takes in the lines without a line break. If no more output is expected, it says which is missing.
func (p *logPage) addRest(lines []logLine, r *ledger.Run, now time.Time) {
	awaited := p.end.Awaited(r, now)
	for i := range lines {
		lines[i].Unfinished = awaited
	}
	p.add(lines)
	if !awaited && p.position > 0 {
		p.add(missingLines(&p.end, r))
	}
}

func (p *logPage) selects(line logLine) bool {
	if line.Class == noteLine {
		return p.text == "" && !p.stderr
	}
	return (!p.stderr || strings.Contains(line.Class, "e")) && (p.text == "" || strings.Contains(strings.ToLower(line.text()), p.text))
}

// text returns what a line shows. Its HTML has no < except in tags.
func (l logLine) text() string {
	var text strings.Builder
	for rest := string(l.HTML); rest != ""; {
		before, tag, _ := strings.Cut(rest, "<")
		text.WriteString(before)
		_, rest, _ = strings.Cut(tag, ">")
	}
	return html.UnescapeString(text.String())
}

// markup returns the lines, between buttons for the earlier and the later ones if there are any.
func (p *logPage) markup() []byte {
	var b []byte
	if p.earlier {
		b = fmt.Appendf(b, `<div class="%s"><span><button type="button" data-before="%d">Load earlier lines</button></span></div>`, noteLine, p.lines[0].position)
	}
	for _, line := range p.lines {
		class := line.Class
		if line.Unfinished {
			class += " unfinished"
		}
		b = fmt.Appendf(b, `<div class="%s" data-pos="%d" data-n="%d"><span>%s</span></div>`, class, line.position, line.number, line.HTML)
	}
	if p.later && len(p.lines) > 0 {
		last := p.lines[len(p.lines)-1].position
		b = fmt.Appendf(b, `<div class="%s"><span><button type="button" data-after="%d">Load later lines</button></span></div>`, noteLine, last)
	}
	return b
}

// LogLines answers with a page of the whole log of a run, for the script of the run's page. Headers
// say how many lines match, and whether some of them come after the page, how much of the output was not kept,
// and whether more may still arrive.
func (s Pages) LogLines(w http.ResponseWriter, r *http.Request) {
	d, err := s.RunDetail(r.Context(), r.PathValue("id"))
	var page *logPage
	if err == nil {
		page, err = newLogPage(r.URL.Query())
	}
	if err == nil {
		err = s.readLog(r.Context(), &d, page)
	}
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Belfry-Matches", strconv.Itoa(page.matches))
	w.Header().Set("Belfry-Later", strconv.FormatBool(page.later))
	w.Header().Set("Belfry-Ended", strconv.FormatBool(!page.end.Awaited(&d.Run, s.Now())))
	var missing []string
	if page.start.Expired {
		missing = append(missing, "its beginning")
	}
	if page.missing > 0 {
		missing = append(missing, view.Size(page.missing))
	}
	if len(missing) > 0 {
		w.Header().Set("Belfry-Missing", strings.Join(missing, " and another "))
	}
	s.Write(w, r, http.StatusOK, page.markup())
}

// errLogEnd stops reading output after the last chunk of a run.
var errLogEnd = errors.New("the log has ended")

// readLog gives the page the whole log from Kafka, or the history's tail if Kafka has none.
func (s Pages) readLog(ctx context.Context, d *history.RunDetail, page *logPage) error {
	lines := newLogRenderer()
	if s.Direct != nil && d.Row.Cluster != "" {
		last, _ := d.Run.Last()
		err := s.Direct.Output(ctx, runs.OutputRefOf(&d.Run), 0, func(o run.Output) error {
			afterGap := page.start.Add(&o)
			if afterGap {
				page.add([]logLine{said(output.StartExpired)})
			}
			page.missing += o.CutBytes
			page.end.Add(&o)
			page.add(lines.add(o))
			if o.Last && o.Attempt == last.Number && o.Fence == last.Fence {
				return errLogEnd
			}
			return nil
		})
		if err != nil && !errors.Is(err, errLogEnd) {
			return fmt.Errorf("reading the output of run %s: %w", d.Row.ID, err)
		}
	}
	page.addRest(lines.flush(), &d.Run, s.Now())
	if page.position > 0 {
		return nil
	}
	page.end = *endOfTail(&d.Tail)
	page.missing = d.Tail.Before
	for i := range d.Tail.Chunks {
		page.missing += d.Tail.Chunks[i].CutBytes
	}
	if d.Tail.Before > 0 {
		page.add([]logLine{said("the first " + view.Size(d.Tail.Before) + " are no longer kept")})
	}
	page.add(renderTail(d.Tail))
	page.addRest(nil, &d.Run, s.Now())
	if page.position == 0 && output.WroteOutput(&d.Run) {
		page.add([]logLine{said(output.OutputExpired)})
	}
	return nil
}
