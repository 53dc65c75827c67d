package jobs

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// findBody holds the matches for the palette.
type findBody struct {
	Jobs  []string
	Total int
	All   string // the address of all matching jobs, if there are more
	Text  string // what was typed, for a search of the manual
	Run   string // the address of a run whose ID begins as was typed
}

// Find answers the palette with matching jobs, and with a run if the text is the
// beginning of its ID.
func (s Pages) Find(w http.ResponseWriter, r *http.Request) {
	rd := s.ReaderOf(r)
	text := strings.TrimSpace(r.URL.Query().Get("q"))
	page, err := s.SearchJobs(r.Context(), rd, history.JobSearch{Text: text, Limit: 12})
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	b := findBody{Total: page.Total, Text: text}
	if page.Next != "" {
		b.All = view.Address("/jobs", url.Values{"text": {text}})
	}
	for i := range page.Jobs {
		b.Jobs = append(b.Jobs, page.Jobs[i].Job.Job.Name)
	}
	if isID(text) {
		if d, err := s.RunDetail(r.Context(), text); err == nil {
			b.Run = "/runs/" + string(d.Row.ID)
		}
	}
	s.Show(w, r, rd, http.StatusOK, site.Frame{Page: "find", Body: b})
}

// isID reports whether the text can be the beginning of a run's ID.
func isID(text string) bool {
	return len(text) >= 6 && len(text) <= 36 && strings.Trim(strings.ToLower(text), "0123456789abcdef-") == ""
}

// offeredLabels is the number of labels that the reader can choose without typing.
const offeredLabels = 200

// Labels answers the label menu with the most frequent labels.
func (s Pages) Labels(ctx context.Context, _ *http.Request, _ site.Reader) (site.Frame, error) {
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	return site.Frame{Page: "labels", Body: ahead.CommonLabels(offeredLabels)}, nil
}
