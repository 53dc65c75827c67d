package web

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
)

func TestEditorKnowsTheClusters(t *testing.T) {
	l, w, h := newEditor(t)
	w.job(job.Job{Name: "old", Cluster: "web", Action: job.Action{Command: shell("true")}}, w.now, "ci")
	w.worker("db1", "db", nil)
	page := get(t, h, "/edit")
	require.Equal(t, "db web", attr(page.one("[data-path=cluster]"), "data-words"))
	require.Equal(t, "Clusters: db web", words(page.one("#clusters")))
	require.Equal(t, http.StatusSeeOther, submit(t, h, page, strings.Clone).status)
	require.Equal(t, "web", l.current(t, "my/job").Cluster, "the cluster with the most jobs")

	for name, c := range map[string]struct{ text, want string }{
		"a": {"jobs: [{name: a, command: x}]", "web"},
		"b": {"jobs: [{name: b, command: x, cluster: db}]", "db"},
	} {
		require.Equal(t, http.StatusSeeOther, submit(t, h, page, typed(c.text)).status, c.text)
		require.Equal(t, c.want, l.current(t, name).Cluster)
	}
	for _, text := range []string{
		"jobs: [{name: c, command: x, cluster: cluster-a}]",
		"clusters: [new]\njobs: [{name: c, command: x}]",
		"clusters: [web, new]\njobs: [{name: c, command: x, cluster: new}]",
	} {
		refused := submit(t, h, page, typed(text))
		require.Equal(t, http.StatusUnprocessableEntity, refused.status, text)
		require.Contains(t, words(refused.one("#findings")), "Use one of db, web.", text)
	}

	limited := access.Principal{Name: "ann", Role: access.Editor, Scope: access.Scope{Clusters: []string{"db"}}}
	w.worker("app1", "app", nil)
	page = get(t, as(limited, w.site(Options{Writer: l.steer.As})), "/edit")
	require.Equal(t, "Clusters: db", words(page.one("#clusters")))
	require.Contains(t, words(page.one("#text")), "cluster: db")
}
