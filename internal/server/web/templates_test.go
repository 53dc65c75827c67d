package web

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// TestEveryTemplateParses shows each page without its data. A server only parses a template then.
func TestEveryTemplateParses(t *testing.T) {
	env, all := newTown(t, noon()).site(Options{}).env, templates()
	var files []string
	for _, folder := range slices.Concat(all.Shared, all.Groups) {
		found, err := fs.Glob(folder, "templates/[a-z]*.html")
		require.NoError(t, err)
		files = append(files, found...)
	}
	require.NotEmpty(t, files)
	for _, file := range files {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
		env.Show(w, r, env.ReaderOf(r), http.StatusOK, site.Frame{Page: strings.TrimSuffix(path.Base(file), ".html")})
		require.NotRegexp(t, "reading the template|no such template", w.Body.String(), file)
	}
}
