package web

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/server/web/site"
)

// newEditor returns pages that save to a broker. The history only gets what a test folds into
// it, so that nothing has to be waited for.
func newEditor(t *testing.T) (*liveTown, *town, http.Handler) {
	t.Helper()
	t.Parallel()
	l, w := liveOf(t, newTown(t, time.Now().UTC())), newTown(t, time.Now().UTC())
	return l, w, as(root(), w.site(Options{Writer: l.steer.As}))
}

// submit sends the form of an editor's page as a browser does, with its text changed.
func submit(t *testing.T, h http.Handler, page fetched, change func(string) string) fetched {
	t.Helper()
	text := change(page.one("#text").FirstChild.Data)
	return post(t, h, attr(page.one("form.w7"), "action"), url.Values{
		"text": {strings.NewReplacer("\r\n", "\r\n", "\r", "\r\n", "\n", "\r\n").Replace(text)},
		"seen": {attr(page.one("input[name=seen]"), "value")},
		"job":  {attr(page.one("input[name=job]"), "value")},
	})
}

func typed(text string) func(string) string { return func(string) string { return text } }

// awkward returns texts that YAML, HTML or forms tend to change.
func awkward() *rapid.Generator[string] {
	piece := rapid.OneOf(rapid.SampledFrom([]string{
		"\n", "\n", "\n\n", "\r\n", "\r", "\t", " ", "  ", "a", "b c", "true", "1e3", "~", "null", "0x10", "#", " #", ": ", "- ", "---", "...", "|", ">", "'", `"`, `\`, `\n`,
		"{", "]", ",", "&amp;", "</textarea>", "%0A", "+", "<<", "jobs:", "\x1b", "\x7f", "\u0085", "\u00a0", "\u200b", "\u2028", "\u202e", "\u3000", "\ufeff", "\ufffd", "\uffff",
		"e\u0301", "“", "👩\u200d💻", "\U000e0001",
	}), rapid.StringN(1, 3, -1))
	return rapid.Map(rapid.SliceOfN(piece, 0, 6), func(pieces []string) string { return strings.ReplaceAll(strings.Join(pieces, ""), "\x00", "") })
}

func drawAwkwardJob(t *rapid.T) job.Job {
	word := rapid.SampledFrom([]string{"true", "No", "null", "1e3", "0x10", "007", "1.10", "2026-01-02", "_", "preview", "inf", "a-", "y"})
	j := job.Default()
	j.Name = strings.Join(rapid.SliceOfN(word, 1, 2).Draw(t, "name"), "/")
	j.Cluster = rapid.OneOf(rapid.Just("cluster-b"), word).Draw(t, "cluster")
	j.Description, j.Stdin = awkward().Draw(t, "description"), awkward().Draw(t, "stdin")
	j.Command = []string{"/bin/sh", "-c", awkward().Draw(t, "script")}
	if rapid.Bool().Draw(t, "list") {
		j.Command = append([]string{"/bin/echo"}, rapid.SliceOfN(awkward(), 0, 3).Draw(t, "arguments")...)
	}
	j.WorkingDir = rapid.SampledFrom([]string{"", job.Home, "/" + awkward().Draw(t, "folder")}).Draw(t, "working_dir")
	j.Env = rapid.MapOfN(rapid.SampledFrom([]string{"A", "true", "NULL", "_", "secret", "Y"}), awkward(), 0, 3).Draw(t, "env")
	oneLine := func(text string) string {
		return strings.Map(func(r rune) rune {
			if r < ' ' || r == 0x7F {
				return -1
			}
			return r
		}, text)
	}
	j.Labels = rapid.MapOfN(word, rapid.Map(awkward(), oneLine), 0, 2).Draw(t, "labels")
	return j.WithDefaults()
}

// TestEditorSavesWhatWasWritten creates a job in the editor, opens it and changes one field.
func TestEditorSavesWhatWasWritten(t *testing.T) {
	l, w, h := newEditor(t)
	rapid.Check(t, func(rt *rapid.T) {
		want := drawAwkwardJob(rt)
		require.Empty(rt, want.Validate())
		saved := func(answer fetched) {
			require.Equal(rt, http.StatusSeeOther, answer.status, "%s\n%s", jobfile.YAML(want), words(answer.root))
			got := l.current(t, want.Name)
			require.Equal(rt, want.Digest(), got.Digest(), "%s\n%s", jobfile.YAML(want), jobfile.YAML(got))
		}
		l.remove(want.Name, w.now) // an earlier case may have had the name
		l.produce(t)
		w.worker("in-"+want.Cluster, want.Cluster, nil)
		saved(submit(t, h, get(t, h, "/edit"), typed(jobfile.YAML(want))))

		w.job(want, w.now, "alice")
		w.fold()
		page := get(t, h, "/edit/"+want.Name)
		require.Empty(rt, page.all("button[disabled]"), jobfile.YAML(want))
		want.Retries, want.OnLost = 2, job.LostRetry
		saved(submit(t, h, page, func(text string) string { return text + "    retries: 2\n" }))
	})
}

func TestEditorKeepsTypedValues(t *testing.T) {
	l, _, h := newEditor(t)
	for _, c := range []struct{ typed, want string }{
		{"a\tb", "a\tb"},
		{"'a\tb  '", "a\tb  "},
		{"\"a\tb\\r\\n\"", "a\tb\r\n"},
		{"a\u00a0b\u00a0", "a\u00a0b\u00a0"},
		{"|\n      a\t \n      \tb  ", "a\t \n\tb  \n"},
		{"|-\n\n      a  \n      # b  ", "\na  \n# b  "},
		{"|+\n      a\n\n", "a\n\n\n"},
		{"1\t2", "1\t2"},
		{"\"a \t\"", "a \t"},
		{">-\n      a\n      b \n\n    retries: 1", "a b "},
		{"1e3", "1e3"},
		{"True", "True"},
	} {
		answer := submit(t, h, get(t, h, "/edit"), typed("jobs:\n  - name: a\n    command: cat\n    stdin: "+c.typed+"\n"))
		require.Equal(t, http.StatusSeeOther, answer.status, "%q", c.typed)
		require.Equal(t, c.want, l.current(t, "a").Stdin, "%q", c.typed)
		require.NoError(t, l.steer.As(root()).DeleteJob(t.Context(), "a", edits.AnyVersion, nil))
	}
	const wrong = "\n\njobs: ["
	require.Equal(t, wrong, submit(t, h, get(t, h, "/edit"), typed(wrong)).one("#text").FirstChild.Data, "errors name its lines")
}

func TestNewJobNeverReplacesAnother(t *testing.T) {
	l, w, h := newEditor(t)
	const text, taken = "jobs: [{name: crm/sync, command: other}]", "a job named crm/sync already exists"
	l.job(job.Job{Name: "crm/sync", Cluster: "cluster-a", Action: job.Action{Command: shell("true")}}, l.now, "ci")
	l.produce(t)
	before := l.current(t, "crm/sync")
	page := get(t, h, "/edit")
	for range 2 { // the history does not know the job yet
		page = submit(t, h, page, typed(text))
		require.Equal(t, http.StatusConflict, page.status)
		require.Contains(t, words(page.one("[role=alert]")), taken)
		require.Equal(t, "New job", words(page.one("h1")))
	}
	require.Equal(t, http.StatusConflict, post(t, h, "/edit/", url.Values{"text": {text}, "seen": {before.Digest()}}).status)
	require.Equal(t, before, l.current(t, "crm/sync"))

	w.job(before, w.now, "ci")
	w.fold()
	require.Contains(t, words(post(t, h, "/edit/preview", url.Values{"text": {text}}).one(".problems")), taken)
}

func TestEditorKeepsFieldsOfLaterReleases(t *testing.T) {
	l, w, h := newEditor(t)
	j := job.Job{Name: "preview", Cluster: "cluster-a", Action: job.Action{Command: shell("true")}, Unknown: map[string]any{"nice": "low"}}
	_, err := l.steer.As(root()).PutJob(t.Context(), w.job(j, w.now, "ci"), edits.NoVersion)
	require.NoError(t, err)
	w.fold()
	page := get(t, h, "/edit/preview")
	require.Equal(t, http.StatusSeeOther, submit(t, h, page, func(text string) string { return text + "    paused: true\n" }).status)
	require.True(t, l.current(t, "preview").Paused)
	require.Equal(t, j.Unknown, l.current(t, "preview").Unknown)

	require.NoError(t, l.steer.As(root()).DeleteJob(t.Context(), "preview", edits.AnyVersion, nil))
	require.Contains(t, words(submit(t, h, page, strings.Clone).one("#conflict")), "This job was deleted while")
}

func TestCopyIsANewJob(t *testing.T) {
	l, w, h := newEditor(t)
	original := w.job(job.Job{Name: "a/b", Schedule: "@daily", Cluster: "cluster-a", Source: "/etc/jobs.yaml", Action: job.Action{Command: shell("true")}}, w.now, "ci")
	w.fold()
	page := get(t, h, attr(get(t, h, "/jobs/a/b").one("#copy-link"), "href"))
	require.Empty(t, page.all("#file"), "no file overwrites the copy")
	require.Equal(t, http.StatusSeeOther, submit(t, h, page, strings.Clone).status)
	original.Name, original.Source = "a/b-copy", ""
	require.Equal(t, original.Digest(), l.current(t, "a/b-copy").Digest())
	require.Equal(t, http.StatusNotFound, get(t, h, "/edit?copy=nowhere").status)
}

func TestRestoreVersion(t *testing.T) {
	l, w, h := newEditor(t)
	first := w.job(job.Job{Name: "a", Schedule: "@daily", Cluster: "cluster-a", Action: job.Action{Command: shell("first")}}, w.now, "ci")
	second := first
	second.Command = shell("second")
	_, err := l.steer.As(root()).PutJob(t.Context(), w.job(second, w.now, "ci"), edits.NoVersion)
	require.NoError(t, err)
	w.fold()
	restore := func(links int) fetched {
		page := get(t, h, "/jobs/a")
		found := page.all("[data-restore]")
		require.Len(t, found, links, words(page.root))
		return get(t, h, attr(found[0], "href"))
	}
	page := restore(1)
	require.Contains(t, words(page.one(".diff")), "removed: command: second added: command: first")
	require.Equal(t, http.StatusSeeOther, submit(t, h, page, strings.Clone).status)
	require.Equal(t, first.Digest(), l.current(t, "a").Digest())
	require.Equal(t, http.StatusNotFound, get(t, h, "/edit/a?version=0123").status)

	require.NoError(t, l.steer.As(root()).DeleteJob(t.Context(), "a", edits.AnyVersion, nil))
	w.remove("a", w.now)
	w.fold()
	require.Equal(t, http.StatusSeeOther, submit(t, h, restore(2), strings.Clone).status, "a deleted job comes back")
	require.Equal(t, second.Digest(), l.current(t, "a").Digest())
}

func TestPagesSayThatTheFileOverwritesAnEdit(t *testing.T) {
	t.Parallel()
	l := newLive(t)
	h := as(access.Principal{Name: "ann", Role: access.Editor, Via: access.Web}, l.site)
	j := job.Job{Name: "a", Cluster: "cluster-a", Source: "/etc/jobs.yaml", Action: job.Action{Command: shell("true")}}.WithDefaults()
	apply := func() {
		_, err := l.steer.As(access.Principal{Name: "up", Role: access.Admin, Via: access.File}).Apply(t.Context(), edits.JobSet{Jobs: []job.Job{j}}, false)
		require.NoError(t, err)
	}
	await := func(notes int) {
		require.Eventually(t, func() bool {
			page := get(t, h, "/jobs/a")
			return page.status == http.StatusOK && len(page.all("#edited")) == notes
		}, patience, 20*time.Millisecond)
	}
	apply()
	await(0)
	page := get(t, h, "/edit/a")
	require.Contains(t, words(submit(t, h, page, typed("jobs: [")).one("#file")), "/etc/jobs.yaml", "also after a refused save")
	require.Equal(t, http.StatusSeeOther, submit(t, h, page, func(text string) string { return text + "    retries: 2\n" }).status)
	await(1)
	require.Regexp(t, "ann edited .*/etc/jobs.yaml will overwrite", words(get(t, h, "/jobs/a").one("#edited")))
	apply()
	await(0)
}

func TestPreviewOfATextWithProblems(t *testing.T) {
	h := as(root(), newTown(t, noon()).site(Options{}))
	const head = "jobs:\n  - name: a\n    schedule: 15 4 * * *\n    command: x\n    "
	for _, c := range []struct {
		line, problem string
		due           bool
	}{
		{"retry: 2", "did you mean retries", true},
		{"retry: 2\n    on", "not YAML", true},
		{"retries: many", "line 5 retries", true},
		{"notify: {when: failed, to: nobody}", "this server has no target named nobody", true},
		{"timezone: Berlin", "Europe/Berlin", false},
		{"timzone: Europe/Berlin", "did you mean timezone", false},
	} {
		page := post(t, h, "/edit/preview", url.Values{"text": {head + c.line}})
		require.Contains(t, words(page.one("#findings")), c.problem)
		require.Equal(t, c.due, strings.Contains(page.text, "at 04:15"), c.line)
	}
}

func TestNewJobHasTheZoneOfTheBrowser(t *testing.T) {
	h := as(root(), newTown(t, noon()).site(Options{Writer: func(access.Principal) admin.Writer { return nil }}))
	r := httptest.NewRequest(http.MethodGet, "/edit", nil)
	r.AddCookie(&http.Cookie{Name: site.ZoneCookie, Value: "America/New_York"})
	require.Contains(t, words(ask(t, h, r).one("#text")), "timezone: America/New_York")
}
