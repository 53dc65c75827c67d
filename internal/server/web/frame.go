package web

import (
	"bytes"
	"compress/gzip"
	"context"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/auth"
)

//go:embed templates/*.html
var templates embed.FS

// frame holds the content of a page and the data for the frame around it.
type frame struct {
	Page  string // the template, without ".html"
	Title string
	Nav   string // the path of the current entry in the navigation
	// Live is the query of /changes that tells when the page is out of date;
	// empty for a page that is not live.
	Live string
	Body any
}

// framed is the data that templates receive.
type framed struct {
	frame
	reader

	Self     string // the address of the page
	Role     access.Role
	Theme    string
	Zone     string
	Now      moment
	Flash    *flash
	Dead     int // dead letters that wait, for the navigation
	Behind   string
	Writable bool
}

// pages are the templates by name. Each is parsed when it is first shown, because it gets a copy of the
// shared ones. All together would take half the heap of an idle `belfry up`.
type pages map[string]func() (*template.Template, error)

func (p pages) render(w io.Writer, v *framed) error {
	page, err := p[v.Page]()
	if err != nil {
		return fmt.Errorf("reading the template: %w", err)
	}
	return page.ExecuteTemplate(w, "frame", v)
}

func newPages(a assets) (pages, error) {
	shared, err := template.New("").Funcs(helpers(a)).ParseFS(templates, "templates/_*.html")
	if err != nil {
		return nil, fmt.Errorf("reading the templates: %w", err)
	}
	files, err := fs.Glob(templates, "templates/[a-z]*.html")
	if err != nil {
		return nil, fmt.Errorf("listing the templates: %w", err)
	}
	all := pages{}
	for _, file := range files {
		all[strings.TrimSuffix(path.Base(file), ".html")] = sync.OnceValues(func() (*template.Template, error) {
			page, err := shared.Clone()
			if err != nil {
				return nil, err
			}
			return page.ParseFS(templates, file)
		})
	}
	return all, nil
}

// helpers returns the functions for templates. None depends on the reader.
func helpers(a assets) template.FuncMap {
	return template.FuncMap{
		"asset":     a.path,
		"logout":    func() string { return auth.LogoutPath },
		"lasting":   lasting,
		"size":      size,
		"counted":   counted,
		"grouped":   grouped,
		"mark":      markOf,
		"words":     run.Words,
		"short":     shortID,
		"jobPath":   jobPath,
		"segment":   url.PathEscape,
		"manual":    linkManual,
		"join":      strings.Join,
		"add":       func(a, b int) int { return a + b },
		"minus":     func(n int) int { return -n },
		"grouped64": func(n int64) string { return grouped(int(n)) },
		"oidc":      func(path, next string) string { return path + "?next=" + url.QueryEscape(next) },
	}
}

// jobPath returns the address of a job's page. Slashes in names are kept.
func jobPath(name string) string { return "/jobs/" + (&url.URL{Path: name}).EscapedPath() }

// show writes a page.
func (s *Site) show(w http.ResponseWriter, r *http.Request, rd reader, status int, f frame) {
	v := framed{
		frame: f, reader: rd, Self: r.URL.RequestURI(), Role: rd.Who.Role, Theme: rd.theme, Zone: rd.clock.zone.String(), Now: rd.clock.moment(rd.clock.now),
		Flash: takeFlash(w, r), Writable: s.o.Writer != nil,
	}
	if rd.Who.Role != "" {
		v.Dead, v.Behind = s.waiting(r.Context(), rd), s.behind()
	}
	var b bytes.Buffer
	if err := s.pages.render(&b, &v); err != nil {
		s.log.Error("a page could not be rendered", "page", f.Page, "error", err)
		http.Error(w, "This page could not be rendered: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	s.write(w, r, status, b.Bytes())
}

// write sends a page that was rendered for this request.
func (s *Site) write(w http.ResponseWriter, r *http.Request, status int, data []byte) {
	w.Header().Add("Vary", "Accept-Encoding")
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		data = zipped(data, gzip.BestSpeed)
	}
	w.Header().Set("Content-Length", fmt.Sprint(len(data)))
	w.WriteHeader(status)
	_, _ = w.Write(data) // the client may be gone
}

// waiting returns the number of waiting dead letters for the navigation.
func (s *Site) waiting(ctx context.Context, rd reader) int {
	if !rd.Who.Scope.Whole() {
		return 0 // letters have no labels, and reading every job is slow
	}
	page, err := s.o.Reader.DeadLetters(ctx, admin.DeadFilter{Waiting: true, Page: admin.Page{Limit: 1}})
	if err != nil {
		return 0 // the page itself reports the error
	}
	return page.Total
}

// behind explains why history is not up to date. It returns "" if it is.
func (s *Site) behind() string {
	if trouble := s.o.History.LastError(); trouble != "" {
		return "Pages are out of date: " + trouble + ". Jobs are not affected."
	}
	if s.o.Ingester == nil {
		return ""
	}
	p := s.o.Ingester.Progress()
	switch {
	case p.LastError != "":
		return "Pages are out of date: " + p.LastError + ". Jobs are not affected."
	case !p.Ready && p.Total > 0:
		return fmt.Sprintf("Reading history: %d %% of %s. Pages are out of date until it is complete.", 100*p.Done/p.Total, counted(int(p.Total), "record"))
	case !p.Ready:
		return "Reading history. Pages are out of date until it is complete."
	}
	return ""
}

// errorBody is the body of the page of an error.
type errorBody struct {
	Title, Text, Hint string
	Runs              []admin.RunRef
	Again             bool // the page reloads, since the run may appear in a moment
}

// refuse answers with an error page.
func (s *Site) refuse(w http.ResponseWriter, r *http.Request, err error) {
	status := statusOf(err)
	t := errorBody{Title: http.StatusText(status), Text: err.Error()}
	var ambiguous *admin.AmbiguousError
	var noRun *admin.NoRunError
	switch {
	case errors.As(err, &ambiguous):
		t.Title, t.Runs = "Which run?", ambiguous.Runs
	case errors.As(err, &noRun):
		t.Title, t.Again = "No such run yet", true
		t.Hint = "A new run appears here within a moment. Old runs are removed from the history."
	case status == http.StatusNotFound:
		t.Hint = "It may have been deleted. The audit log shows who changed what."
	case status == http.StatusForbidden:
		t.Title = "Not allowed"
		t.Hint = "Ask an admin for a token with a wider role or scope."
		if access.Of(r.Context()).Role == "" {
			t.Hint = "Log in first."
		}
	case status == http.StatusInternalServerError:
		if r.Context().Err() != nil {
			return // the client is gone
		}
		s.log.Error("a page failed", "path", r.URL.Path, "error", err)
		t.Title = "Something went wrong"
		t.Hint = "The server's log has details. Jobs are not affected."
	}
	s.show(w, r, s.readerOf(r), status, frame{Page: "trouble", Title: t.Title, Body: t})
}
