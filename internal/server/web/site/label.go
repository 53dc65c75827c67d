package site

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// The reader's label, such as team=shop, is part of the address of each page that it filters. A
// cookie carries it across the other pages, until the browser is closed.
const (
	labelKey    = "label"
	labelCookie = "belfry_label"
)

// labelOf returns the label in the address, or in that of the page before, or else the one in the cookie.
// All tabs share the cookie, so it may be another tab's. It ignores what is not a label, and one that
// the reader's scope excludes: a link from another team would make all later pages fail.
func labelOf(r *http.Request) string {
	var text string
	if c, err := r.Cookie(labelCookie); err == nil {
		text, _ = url.QueryUnescape(c.Value) // "" if it is damaged
	}
	if before, err := url.Parse(r.Referer()); err == nil && before.Host == r.Host && before.Query().Has(labelKey) {
		text = before.Query().Get(labelKey)
	}
	if query := r.URL.Query(); query.Has(labelKey) || isSharedFilter(r) {
		text = query.Get(labelKey)
	}
	labels, err := ParseLabels(text)
	if err != nil || checkInScope(access.Of(r.Context()).Scope, labels) != nil {
		return ""
	}
	return strings.TrimSpace(text)
}

// isSharedFilter reports whether a request opens a filtered list from outside of these pages, as a link in a chat does.
// That address means all labels unless it names one, so that everybody sees the same.
func isSharedFilter(r *http.Request) bool {
	before, err := url.Parse(r.Referer())
	fromHere := err == nil && before.Host == r.Host
	followsLink := fromHere || r.Header.Get("Sec-Fetch-Site") == "same-origin"
	return !followsLink && r.URL.RawQuery != "" && isLabelled(r.URL.Path)
}

// KeepLabel stores the label of an address in the cookie. If the address lacks the stored label, it
// returns the one to redirect to, and otherwise "".
func KeepLabel(w http.ResponseWriter, r *http.Request) (redirect string) {
	if r.Header.Get(HtmxRequest) != "" {
		return "" // a live page keeps its filter when the reader chooses another in a second tab
	}
	query, label := r.URL.Query(), labelOf(r)
	switch {
	case query.Has(labelKey), isSharedFilter(r):
		c := &http.Cookie{Name: labelCookie, Value: url.QueryEscape(label), Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode}
		if label == "" {
			c.MaxAge = -1
		}
		http.SetCookie(w, c)
	case query.Get("job") != "": // a link from the page of a job, which may lack the label
	case label != "" && isLabelled(r.URL.Path):
		query.Set(labelKey, label)
		return r.URL.Path + "?" + query.Encode()
	}
	return ""
}

// WithLabel returns a context in which the history has only the jobs with the label in values. It
// narrows the principal's scope, and so never shows more than the scope does.
func WithLabel(ctx context.Context, values url.Values) (context.Context, error) {
	labels, err := ParseLabels(values.Get(labelKey))
	if err != nil || len(labels) == 0 {
		return ctx, err
	}
	who := access.Of(ctx)
	if err := checkInScope(who.Scope, labels); err != nil {
		return ctx, err
	}
	who.Scope.Chosen = labels
	return access.With(ctx, who), nil
}

func checkInScope(scope access.Scope, labels map[string]string) error {
	for key, allowed := range scope.Labels {
		if chosen, ok := labels[key]; ok && chosen != allowed {
			return BadRequest(fmt.Sprintf("You can only see jobs with the label %s=%s. Choose another label at the top of the page.", key, allowed))
		}
	}
	return nil
}

// labelForm leads to the same page with another label.
type labelForm struct {
	Action string
	Kept   url.Values // the page's other filters
}

func labelFormOf(r *http.Request) labelForm {
	if r.Method != http.MethodGet {
		return labelForm{Action: "/"}
	}
	kept := r.URL.Query()
	for _, key := range []string{labelKey, "after", "page"} {
		kept.Del(key)
	}
	return labelForm{Action: view.LocalPath(r.URL.EscapedPath()), Kept: kept}
}
