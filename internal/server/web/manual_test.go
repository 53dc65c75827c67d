package web

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/server/web/pages/manual"
)

// TestManualHasNoBrokenLink follows all links from the index.
func TestManualHasNoBrokenLink(t *testing.T) {
	h := as(root(), village(t, noon()).site(Options{}))
	pages := map[string]fetched{}
	var visit func(address string)
	visit = func(address string) {
		path, anchor, _ := strings.Cut(address, "#")
		if !strings.HasPrefix(path, manual.Path) {
			require.True(t, path == "" || strings.Contains(path, "://"), address)
			return
		}
		p, seen := pages[path]
		if !seen {
			p = get(t, h, path)
			require.Equal(t, http.StatusOK, p.status, path)
			pages[path] = p
			for _, article := range p.all("article") {
				for n := range article.Descendants() {
					visit(attr(n, "href") + attr(n, "src"))
				}
			}
		}
		require.True(t, anchor == "" || strings.Contains(p.text, ` id="`+anchor+`"`), address)
	}
	visit(manual.Path)
	require.Contains(t, pages["/docs/runbooks/NoScheduler.md"].text, "<title>NoScheduler")
	require.Contains(t, pages[manual.Path].text, "Architecture (ARCHITECTURE.md)")
	require.Equal(t, http.StatusNotFound, get(t, h, "/docs/doc.go").status)
}

func TestManualIsSearched(t *testing.T) {
	h := as(root(), village(t, noon()).site(Options{}))
	require.Contains(t, get(t, h, manual.Path+"?q=weekly+blackout").text, `href="/docs/jobs/calendars.md#blackouts"`)
	nothing := get(t, h, manual.Path+"?q=%3Cxyzzy%3E%22").text
	require.Contains(t, nothing, "Nothing matches")
	require.NotContains(t, nothing, "<xyzzy>")
}
