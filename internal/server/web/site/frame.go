package site

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/web/static"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Frame holds the content of a page and the data for the frame around it.
type Frame struct {
	Page  string // the template, without ".html"
	Title string
	Nav   string // the path of the page in the menu, or of the one above it
	// Live is the query of /changes that tells when the page is out of date;
	// empty for a page that is not live.
	Live string
	// Poll is how many seconds a live page stays current without a message, if it shows something
	// that /changes does not report. Zero means no limit.
	Poll int
	// Timeless marks a page that shows no state, such as a form. All other pages that are not live say so.
	Timeless bool
	// Mistakes says what is wrong with the fields of a form, by their names.
	Mistakes map[string]string
	Body     any
}

// PollForLateness is the Poll of pages that judge jobs. A job becomes late without any record.
const PollForLateness = 30

// framed is the data that templates receive.
type framed struct {
	Frame
	Reader

	Self     string // the address of the page
	Role     access.Role
	Theme    string
	Zone     string
	Now      view.Moment
	Flash    *Flash
	Dead     int // dead letters that wait, for the navigation
	Behind   string
	Writable bool

	Menu, Tabs []menuLink
	LabelForm  labelForm
}

// Show writes a page.
func (s *Env) Show(w http.ResponseWriter, r *http.Request, rd Reader, status int, f Frame) {
	if r.Method != http.MethodGet || len(f.Mistakes) > 0 { // an update would replace what was typed
		f.Live, f.Timeless = "", true
	}
	v := framed{
		Frame: f, Reader: rd, Self: r.URL.RequestURI(), Role: rd.Who.Role, Theme: rd.theme, Zone: rd.Clock.Zone.String(), Now: rd.Clock.Moment(rd.Clock.Now),
		Flash: takeFlash(w, r), Writable: s.Writer != nil,
	}
	if v.Flash != nil {
		v.Flash.localize(rd.Clock)
	}
	if rd.Who.Role != "" {
		v.Dead, v.Behind = s.waiting(r.Context(), rd), s.behind()
		v.Menu, v.LabelForm = menuOf(rd, f.Nav), labelFormOf(r)
		v.Tabs = tabsOf(v.Menu, r.URL.Path)
	}
	var b bytes.Buffer
	if err := s.templates.render(&b, &v); err != nil {
		s.Log.Error("a page could not be rendered", "page", f.Page, "error", err)
		http.Error(w, "This page could not be rendered: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	s.Write(w, r, status, b.Bytes())
}

// Write sends a page that was rendered for this request.
func (s *Env) Write(w http.ResponseWriter, r *http.Request, status int, data []byte) {
	w.Header().Add("Vary", "Accept-Encoding")
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		data = static.Gzip(data, gzip.BestSpeed)
	}
	w.Header().Set("Content-Length", fmt.Sprint(len(data)))
	w.WriteHeader(status)
	_, _ = w.Write(data) // the client may be gone
}

// waiting returns the number of waiting dead letters for the navigation.
func (s *Env) waiting(ctx context.Context, rd Reader) int {
	if !rd.Who.Scope.Whole() || rd.Label != "" {
		return 0 // letters have no labels, and reading every job is slow
	}
	page, err := s.Reader.DeadLetters(ctx, dead.Filter{Waiting: true, Page: paging.Page{Limit: 1}})
	if err != nil {
		return 0 // the page itself reports the error
	}
	return page.Total
}

// behind explains why history is not up to date. It returns "" if it is.
func (s *Env) behind() string {
	if trouble := s.History.LastError(); trouble != "" {
		return "Pages are out of date: " + trouble + ". Jobs are not affected."
	}
	if s.Ingester == nil {
		return ""
	}
	p := s.Ingester.Progress()
	switch {
	case p.LastError != "":
		return "Pages are out of date: " + p.LastError + ". Jobs are not affected."
	case !p.Ready && p.Total > 0:
		return fmt.Sprintf("Reading history: %d %% of %s. Pages are out of date until it is complete.", 100*p.Done/p.Total, view.Counted(int(p.Total), "record"))
	case !p.Ready:
		return "Reading history. Pages are out of date until it is complete."
	}
	return ""
}

// field is an input of a form. Mistake is empty if its value is right.
type field struct{ Name, Mistake string }

// Field returns the input with that name.
func (v *framed) Field(name string) field { return field{name, v.Mistakes[name]} }

// rowForm is the form that the buttons of an action in all rows submit. Forms cannot be nested, and
// the rows may be in the form for selected ones.
type rowForm struct {
	ID, Action, Next, Seen string
	Filter                 map[string]string // not nil if it acts on all jobs that match
}

// RowForm returns the form of an action, whose ID is "do-" and the action.
func (v *framed) RowForm(action string) rowForm {
	return rowForm{ID: "do-" + action, Action: action, Next: v.Self, Seen: v.Now.ISO}
}

// FolderForm is like RowForm, for the jobs of a folder that match a filter. Its ID ends in "-all".
func (v *framed) FolderForm(action string, filter map[string]string) rowForm {
	return rowForm{ID: "do-" + action + "-all", Action: action, Next: v.Self, Filter: filter}
}
