package auth

import (
	"cmp"
	_ "embed"
	"encoding/json/v2"
	"errors"
	"html/template"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"
)

// httpError is the status and the message with which a request is refused.
type httpError struct {
	status  int
	message string
}

// Error implements error.
func (r *httpError) Error() string { return r.message }

// problem is a problem document (RFC 9457).
type problem struct {
	Type   string      `json:"type"`
	Title  string      `json:"title"`
	Status int         `json:"status"`
	Code   routes.Code `json:"code"`
	Detail string      `json:"detail"`
}

// refusedPage shows a problem to people. It loads nothing, because the request may
// have been refused before anything else is served.
//
//go:embed refused.html
var refusedPage string

// apiPage is the only path of the API that is meant for people.
const apiPage = APIPrefix + "v1/"

// writeError sends the response to a refused request: a page to browsers, and otherwise
// a problem document. It redirects people without a session to the login page.
func writeError(w http.ResponseWriter, r *http.Request, err error) {
	status, why := http.StatusInternalServerError, "internal server error"
	if known := new(httpError); errors.As(err, &known) {
		status, why = known.status, known.message
	}
	browser := isBrowser(r)
	api := strings.HasPrefix(r.URL.Path, APIPrefix) && !(browser && r.URL.Path == apiPage)
	if status == http.StatusUnauthorized && !api && r.URL.Path != LoginPath && !postedByProgram(r) {
		to := LoginPath
		if r.Method == http.MethodGet {
			to += "?" + url.Values{"next": {r.URL.RequestURI()}}.Encode()
		}
		if r.Header.Get("Hx-Request") != "" { // otherwise htmx would insert the login page into the current page
			w.Header().Set("Hx-Redirect", to)
			w.WriteHeader(status)
			return
		}
		http.Redirect(w, r, to, http.StatusSeeOther)
		return
	}
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	doc := problem{Type: "about:blank", Title: http.StatusText(status), Status: status, Code: routes.CodeOfStatus(status), Detail: why}
	w.Header().Set("Cache-Control", "no-store")
	if !api && browser {
		doc.writePage(w)
		return
	}
	body, _ := json.Marshal(doc)
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_, _ = w.Write(body) // ignored: the client has gone
}

// isBrowser reports whether a request asks for a page.
func isBrowser(r *http.Request) bool { return strings.Contains(r.Header.Get("Accept"), "text/html") }

// postedByProgram reports whether a change comes from no browser. It must not be sent to the login page, because
// the sender of a webhook would take that for a success.
func postedByProgram(r *http.Request) bool {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	return !reads && cmp.Or(r.Header.Get("Origin"), r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Hx-Request"), r.Header.Get("Cookie")) == ""
}

// writePage sends the problem as a page.
func (p problem) writePage(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; frame-ancestors 'none'")
	w.WriteHeader(p.Status)
	p.Detail = strings.ToUpper(p.Detail[:1]) + p.Detail[1:]
	_ = template.Must(template.New("").Parse(refusedPage)).Execute(w, p) // ignored: the client has gone
}

// setRetryAfter sets the Retry-After header and returns the wait as text.
func setRetryAfter(w http.ResponseWriter, wait time.Duration) string {
	n := strconv.Itoa(int(math.Ceil(max(wait.Seconds(), 1))))
	w.Header().Set("Retry-After", n)
	return n + " s"
}
