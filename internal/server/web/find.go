package web

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/belfry-cron/belfry/internal/server/history"
)

// findBody holds the matches for the palette.
type findBody struct {
	Jobs  []string
	Total int
	All   string // the address of all matching jobs, if there are more
	Text  string // what was typed, for a search of the manual
	Run   string // the address of a run whose ID begins as was typed
}

// find answers the palette with matching jobs, and with a run if the text is the
// beginning of its ID.
func (s *Site) find(w http.ResponseWriter, r *http.Request) {
	rd := s.readerOf(r)
	text := strings.TrimSpace(r.URL.Query().Get("q"))
	page, err := s.jobPage(r.Context(), rd, history.JobSearch{Text: text, Limit: 12})
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	b := findBody{Total: page.Total, Text: text}
	if page.Next != "" {
		b.All = address("/jobs", url.Values{"text": {text}})
	}
	for i := range page.Jobs {
		b.Jobs = append(b.Jobs, page.Jobs[i].Job.Job.Name)
	}
	if isID(text) {
		if d, err := s.detail(r.Context(), text); err == nil {
			b.Run = "/runs/" + string(d.Row.ID)
		}
	}
	s.show(w, r, rd, http.StatusOK, frame{Page: "find", Body: b})
}

// isID reports whether the text can be the beginning of a run's ID.
func isID(text string) bool {
	return len(text) >= 6 && len(text) <= 36 && strings.Trim(strings.ToLower(text), "0123456789abcdef-") == ""
}
