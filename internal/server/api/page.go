package api

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"html/template"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

//go:embed page.html
var pageHTML string

// static holds the files of the page. Swagger UI is stored compressed, at a quarter of its size.
//
//go:embed static
var static embed.FS

// policy allows the page to load only what this server serves, and the icons in Swagger UI's
// style sheet.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// documents adds the OpenAPI document and the page that displays it.
func (s *server) documents() error {
	document, err := s.huma.OpenAPI().MarshalJSON()
	if err != nil {
		return err
	}
	shown, err := shownPage(s.huma.OpenAPI())
	if err != nil {
		return err
	}
	s.mux.Handle("GET "+Prefix+"/openapi.json", newFile("application/json", document, false))
	s.mux.Handle("GET "+Prefix+"/{$}", newFile("text/html; charset=utf-8", shown, false))
	const script, style = "text/javascript; charset=utf-8", "text/css; charset=utf-8"
	for name, kind := range map[string]string{
		"page.css": style, "page.js": script,
		"swagger-ui.css.gz": style, "swagger-ui-bundle.js.gz": script, "swagger-ui.LICENSE": "text/plain; charset=utf-8",
	} {
		data, err := static.ReadFile("static/" + name)
		if err != nil {
			return err
		}
		name, zipped := strings.CutSuffix(name, ".gz")
		s.mux.Handle("GET "+Prefix+"/"+name, newFile(kind, data, zipped))
	}
	return nil
}

// file is a response that does not change while the server runs.
type file struct {
	kind, etag string
	data       []byte
	zipped     bool // data is compressed with gzip
}

func newFile(kind string, data []byte, zipped bool) *file {
	sum := sha256.Sum256(data)
	return &file{kind: kind, etag: "W/" + quoted(hex.EncodeToString(sum[:8])), data: data, zipped: zipped}
}

// ServeHTTP implements http.Handler.
func (f *file) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Type", f.kind)
	h.Set("Cache-Control", "no-cache")
	h.Set("Content-Security-Policy", policy)
	h.Set("Vary", "Accept-Encoding")
	h.Set("ETag", f.etag)
	if r.Header.Get("If-None-Match") == f.etag {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	body := f.data
	if f.zipped && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
	} else if f.zipped {
		unzipped, _ := gzip.NewReader(bytes.NewReader(f.data)) // a test reads each embedded file
		body, _ = io.ReadAll(unzipped)
	}
	_, _ = w.Write(body) // the client may have disconnected
}

// shownPage renders the page. It lists the operations for readers without JavaScript.
func shownPage(doc *huma.OpenAPI) ([]byte, error) {
	t, err := template.New("page").Parse(pageHTML)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = t.Execute(&b, map[string]any{"Prefix": Prefix, "Operations": operationsOf(doc)})
	return b.Bytes(), err
}

// operationsOf returns all operations, in the order of their paths.
func operationsOf(doc *huma.OpenAPI) []*huma.Operation {
	var all []*huma.Operation
	for _, path := range slices.Sorted(maps.Keys(doc.Paths)) {
		item := doc.Paths[path]
		all = append(all, item.Get, item.Put, item.Post, item.Delete)
	}
	return slices.DeleteFunc(all, func(op *huma.Operation) bool { return op == nil })
}
