package basepath

import (
	"bytes"
	"compress/gzip"
	"io"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"

	"golang.org/x/net/html"
)

// Of returns the path of a URL without a final slash, which is "" for the root. It returns
// false if the path would need escaping or cleaning, or is followed by anything.
func Of(u *url.URL) (string, bool) {
	base := strings.TrimRight(u.EscapedPath(), "/")
	if base == "" {
		return "", true
	}
	plain := regexp.MustCompile(`^[A-Za-z0-9/._~-]+$`).MatchString(base)
	return base, plain && path.Clean(base) == base && u.RawQuery == "" && u.Fragment == ""
}

// Mount returns a handler that serves next under base, a result of Of. It also passes on
// requests without base, which come from probes and from proxies that remove it.
func Mount(base string, next http.Handler) http.Handler {
	if base == "" {
		return next
	}
	stripped := http.StripPrefix(base, next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == base {
			to := url.URL{Path: base + "/", RawQuery: r.URL.RawQuery}
			http.Redirect(w, r, to.String(), http.StatusTemporaryRedirect)
			return
		}
		out := &response{ResponseWriter: w, base: base}
		if strings.HasPrefix(r.URL.Path, base+"/") {
			stripped.ServeHTTP(out, r)
		} else {
			next.ServeHTTP(out, r)
		}
		out.finish()
	})
}

// response adds the base path to a response. It holds HTML back until finish, and passes
// everything else on at once.
type response struct {
	http.ResponseWriter
	base   string
	status int           // 0 until the header is final
	page   *bytes.Buffer // nil unless the body is HTML
}

// WriteHeader implements http.ResponseWriter.
func (w *response) WriteHeader(status int) {
	if w.status != 0 {
		return
	}
	if status >= http.StatusOK {
		w.status = status
		w.rewriteHeader()
		if strings.HasPrefix(w.Header().Get("Content-Type"), "text/html") {
			w.page = new(bytes.Buffer)
			return
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *response) Write(p []byte) (int, error) {
	if w.WriteHeader(http.StatusOK); w.page != nil {
		return w.page.Write(p)
	}
	return w.ResponseWriter.Write(p)
}

// FlushError is called by an http.ResponseController, whose flush sends the header.
func (w *response) FlushError() error {
	if w.WriteHeader(http.StatusOK); w.page != nil {
		return nil
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap lets an http.ResponseController set deadlines.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// address adds the base to an address that begins at the root of this host.
func (w *response) address(to string) string {
	if strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "//") {
		return w.base + to
	}
	return to
}

func (w *response) rewriteHeader() {
	h := w.Header()
	for _, name := range []string{"Location", "Hx-Redirect"} {
		if to := h.Get(name); to != "" {
			h.Set(name, w.address(to))
		}
	}
	for i, line := range h["Set-Cookie"] {
		h["Set-Cookie"][i] = strings.Replace(line, "; Path=/", "; Path="+w.base+"/", 1)
	}
}

// finish sends what was held back.
func (w *response) finish() {
	if w.WriteHeader(http.StatusOK); w.page == nil {
		return
	}
	w.Header().Del("Content-Length")
	w.ResponseWriter.WriteHeader(w.status)
	if w.Header().Get("Content-Encoding") != "gzip" {
		w.rewriteHTML(w.ResponseWriter, w.page)
		return
	}
	if page, err := gzip.NewReader(w.page); err == nil { // fails only without a body
		out, _ := gzip.NewWriterLevel(w.ResponseWriter, gzip.BestSpeed) // the level exists
		w.rewriteHTML(out, page)
		_ = out.Close() // the client may be gone
	}
}

// rewriteHTML copies a page and adds the base to the addresses in its tags.
func (w *response) rewriteHTML(out io.Writer, page io.Reader) {
	for z := html.NewTokenizer(page); ; {
		kind := z.Next()
		if kind == html.ErrorToken {
			return
		}
		text := string(z.Raw())
		if kind == html.StartTagToken || kind == html.SelfClosingTagToken {
			tag := z.Token()
			for i, a := range tag.Attr {
				if isAddress(a.Key) {
					tag.Attr[i].Val = w.address(a.Val)
					text = tag.String()
				}
			}
		}
		_, _ = io.WriteString(out, text) // the client may be gone
	}
}

// isAddress reports whether an attribute holds an address. The others may hold users'
// text, which can begin with a slash too. A test of package web finds one that is missing.
func isAddress(attribute string) bool {
	switch attribute {
	case "href", "src", "action", "formaction", "hx-get", "hx-post", "data-href", "data-open", "data-live", "data-follow", "data-lines":
		return true
	}
	return false
}
