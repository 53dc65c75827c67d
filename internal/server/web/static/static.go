package static

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"mime"
	"net/http"
	"path"
	"strings"
	"sync"
)

//go:embed belfry.css belfry.js htmx.min.js icon.svg terminal.css
//go:embed codemirror.min.js editor.js
var embedded embed.FS

// asset is a static file. Its address contains its hash, so browsers may cache it
// forever.
type asset struct {
	hash, kind string
	data       []byte
	zipped     func() []byte // compresses at the first request, not while the server starts
}

// Files holds the static files by name.
type Files map[string]asset

// Load reads the embedded files.
func Load() (Files, error) {
	files, err := embedded.ReadDir(".")
	if err != nil {
		return nil, fmt.Errorf("reading the assets: %w", err)
	}
	all := Files{}
	for _, f := range files {
		data, err := embedded.ReadFile(f.Name())
		if err != nil {
			return nil, fmt.Errorf("reading asset %s: %w", f.Name(), err)
		}
		sum := sha256.Sum256(data)
		all[f.Name()] = asset{
			hash: hex.EncodeToString(sum[:6]), kind: mime.TypeByExtension(path.Ext(f.Name())),
			data: data, zipped: sync.OnceValue(func() []byte { return Gzip(data, gzip.BestCompression) }),
		}
	}
	return all, nil
}

// Gzip compresses data at a level of package gzip.
func Gzip(data []byte, level int) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, level) // the level exists
	_, _ = w.Write(data)                   // a buffer takes all
	_ = w.Close()
	return b.Bytes()
}

// Path returns the address of an asset.
func (a Files) Path(name string) string { return "/static/" + a[name].hash + "/" + name }

// Serve answers /static/{hash}/{name}.
func (a Files) Serve(w http.ResponseWriter, r *http.Request) {
	one, ok := a[r.PathValue("name")]
	if !ok {
		http.NotFound(w, r)
		return
	}
	if r.PathValue("hash") == one.hash {
		w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	w.Header().Set("Content-Type", one.kind)
	send(w, r, one.data, one.zipped())
}

// ServeIcon redirects to the icon.
func (a Files) ServeIcon(w http.ResponseWriter, r *http.Request) {
	http.Redirect(w, r, a.Path("icon.svg"), http.StatusMovedPermanently)
}

// send writes a body, compressed if the client accepts gzip.
func send(w http.ResponseWriter, r *http.Request, data, small []byte) {
	w.Header().Add("Vary", "Accept-Encoding")
	if len(small) > 0 && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		data = small
	}
	w.Header().Set("Content-Length", fmt.Sprint(len(data)))
	_, _ = w.Write(data) // the client may be gone
}
