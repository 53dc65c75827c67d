package web

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestUpInABrowser drives the program that people start: its one-time URL lets
// in, a job is run, its output arrives while it runs, it is paused and resumed.
func TestUpInABrowser(t *testing.T) {
	b := newBrowser(t)
	seen := filepath.Join(t.TempDir(), "seen")
	once := startUp(t, `
jobs:
  - name: talk
    description: Says something, and more when that was seen.
    command: echo "first line"; until [ -e '`+seen+`' ]; do sleep 0.1; done; echo "last line"
    timeout: 5m
`)
	p := b.open(t, "", looks()[0]) // closed before the server is, which it would complain of
	p.to(once)
	p.until(`location.pathname === "/"`)
	p.base = value[string](p, "location.origin")
	p.waitFor("#health.ok") // without a reload

	p.to("/jobs/talk")
	p.click("button[value=run]")
	p.until(`location.pathname.startsWith("/runs/")`)
	p.until(`document.querySelector("#log")?.innerText.includes("first line")`)
	require.NotContains(t, value[string](p, `document.querySelector("#log").innerText`), "last line", "it is shown while it runs")
	require.NoError(t, os.WriteFile(seen, nil, 0o644))
	p.until(`document.querySelector("#log").innerText.includes("last line") && document.querySelector("#state").innerText === "succeeded"`)
	require.Empty(t, p.axe())

	p.to("/jobs/talk")
	p.click("button[value=pause]")
	p.until(`document.querySelector("#dialog").open`)
	p.do(chromedp.SendKeys(chromedp.CSS("#dialog [name=reason]"), "a new disk"))
	p.click(dialogSubmit)
	p.until(`document.querySelector("#paused")?.innerText.includes("a new disk")`)
	p.click("button[value=resume]")
	p.until(`document.querySelector("button[value=pause]")`)

	var text string
	site.Await(t, patience, "the last change in the audit log", func() bool {
		p.to("/audit")
		text = value[string](p, `document.querySelector("main").innerText`)
		return strings.Contains(text, "resumed")
	})
	for _, action := range []string{"started a run", "paused", "resumed"} {
		require.Contains(t, text, action)
	}
	p.to("/kafka")
	require.Contains(t, value[string](p, `document.querySelector("main").innerText`), "belfry.events")
	require.Empty(t, p.axe())
}

// startUp starts "belfry up" with a job file, and returns the URL that lets in.
func startUp(t *testing.T, jobs string, flags ...string) string {
	t.Helper()
	folder := t.TempDir()
	file := filepath.Join(folder, "jobs.yaml")
	program, err := site.Binary(t.Context(), folder)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, []byte(jobs), 0o644))
	up := exec.Command(program, "up", "--jobs", file, "--dir", filepath.Join(folder, "data"), "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0")
	up.Args = append(up.Args, flags...)
	said, err := up.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, up.Start())
	t.Cleanup(func() {
		require.NoError(t, up.Process.Signal(syscall.SIGTERM))
		_ = up.Wait() // ended by a signal or not: what counts was seen
	})
	once := regexp.MustCompile(`http://[^"\s]+/login/once[^"\s]+`)
	found := make(chan string, 1)
	go func() {
		lines := bufio.NewScanner(said)
		for lines.Scan() {
			if url := once.FindString(lines.Text()); url != "" {
				found <- url
			}
		}
	}()
	select {
	case url := <-found:
		return url
	case <-time.After(2 * time.Minute):
		require.FailNow(t, "belfry up did not say where its pages are")
		return ""
	}
}

// TestBrokenTargetInABrowser fixes each fault of a target as the page says, without a reload or a restart.
// It only looks for the names that the reader needs, so that the sentences can be reworded.
func TestBrokenTargetInABrowser(t *testing.T) {
	b := newBrowser(t)
	mux := http.NewServeMux()
	mux.HandleFunc("/right", func(http.ResponseWriter, *http.Request) {})
	chat := httptest.NewServer(mux)
	t.Cleanup(chat.Close)
	once := startUp(t, `jobs: [{name: backup, command: exit 3, notify: {when: failing, to: chat}}]`)
	p := b.open(t, "", looks()[0])
	p.to(once)
	names := func(text string) {
		p.until(`document.querySelector("#problems")?.textContent.includes(` + strconv.Quote(text) + `)`)
	}
	names("--notices")
	p.base = value[string](p, "location.origin")
	p.to("/jobs")
	require.Contains(t, p.text("#job-backup"), "chat")
	p.to("/jobs/backup")
	p.click("button[value=run]")
	p.until(`location.pathname.startsWith("/runs/")`)

	p.to("/notices")
	file := p.text("[aria-labelledby=h-to] code")
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
	write := func(name, path, allow string) {
		require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "targets: {%s: {kind: slack, url: %q}}\nallow: [%s]", name, chat.URL+path, allow), 0o600))
	}
	write("chta", "/wrong", "")
	names(`"chat"`)
	names("127.0.0.1")
	names(`"allow"`)
	write("chat", "/wrong", "127.0.0.1")
	names("404 Not Found")
	names(file)
	require.Empty(t, p.axe())
	write("chat", "/right", "127.0.0.1")
	p.until(`!document.querySelector("#problems") && document.querySelector("[aria-labelledby=h-told] .dot.good")`)
}
