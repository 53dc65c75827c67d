package web

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"
)

// press sends the form of the only action within an element.
func (u *upPages) press(within *html.Node) fetched {
	_, fields := formOf(within)
	return u.post("/act", fields)
}

func TestHoldForms(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, `jobs: [{name: yearly, schedule: "0 3 1 7 *", command: "true", notify: {when: failed, to: chat}}]`)
	const page = "/jobs/yearly"
	u.await(page, "Skip the next run")
	act := func(action, until string) string {
		form := url.Values{"action": {action}, "job": {"yearly"}, "until": {until}, "confirm": {"1"}, "next": {page}}
		return words(u.post("/act", form).root)
	}

	require.Contains(t, act("skip", ""), "yearly will skip its run at ")
	u.press(u.await(page, "is skipped on request").one(".held"))
	u.await(page, "Skip the next run")

	u.await(page, "Mute…")
	require.Contains(t, act("mute", "2020-01-01"), "in the past")
	require.Contains(t, act("mute", "in 2h"), "yearly is muted until ")
	u.await(page, "This job is muted until")
	u.await("/jobs", "muted")

	require.Contains(t, act("pause", "monday"), "yearly is paused until ")
	u.await(page, "Its runs are skipped until then")
}

const payJobs = `
defaults: {labels: {team: pay}}
jobs:
  - {name: pay/a, schedule: "0 * * * *", command: "true"}
  - {name: pay/b, schedule: "0 * * * *", command: "true"}
  - {name: pay/c, schedule: "0 * * * *", command: "true"}
  - {name: books, labels: {team: books}, needs: [pay/a], command: "true"}
`

// answer posts an action, and answers its question with further fields.
func (u *upPages) answer(form url.Values, fields ...string) fetched {
	u.t.Helper()
	action, filled := formOf(u.post("/act", form).one("#confirm"))
	for pair := range slices.Chunk(fields, 2) {
		filled.Set(pair[0], pair[1])
	}
	return u.post(action, filled)
}

func oneJob(action, name string) url.Values {
	return url.Values{"action": {action}, "job": {name}, "ask": {"1"}, "next": {"/jobs"}}
}

func payTeam(action string) url.Values {
	return url.Values{"action": {action}, "all": {"1"}, "label": {"team=pay"}, "next": {"/jobs"}}
}

func TestPauseOfAGroupLeavesOwnPauses(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, payJobs)
	u.await("/", "are fine")
	require.Contains(t, words(u.post("/act", oneJob("pause", "pay/a")).one("#dependants")), "books")
	for _, reasons := range [][2]string{{"", ""}, {"audit", ""}, {"", "deploy"}, {"deploy", "deploy"}} {
		u.answer(oneJob("pause", "pay/a"), "until", "in 3d", "reason", reasons[0])
		own := words(u.get("/jobs/pay/a").one("#paused"))
		require.Contains(t, words(u.post("/act", payTeam("pause")).one("#overrides")), "pay/a, paused until")
		require.Contains(t, words(u.answer(payTeam("pause"), "reason", reasons[1]).one("#toast")), "Paused 2 of 3 jobs.")
		require.Contains(t, words(u.answer(payTeam("resume")).one("#toast")), "Resumed 2 of 3 jobs.")
		require.Equal(t, own, words(u.get("/jobs/pay/a").one("#paused")))
		u.answer(oneJob("resume", "pay/a"))
	}

	// The newest pause is not that of the group. One that is made after the question is not ended either.
	u.answer(payTeam("pause"), "reason", "deploy")
	u.answer(oneJob("resume", "pay/a"))
	u.answer(oneJob("pause", "pay/a"), "until", "in 3d")
	asked := u.post("/act", payTeam("resume"))
	require.Len(t, asked.all("input[name=include]"), 3)
	u.answer(oneJob("pause", "pay/b"), "until", "in 2d")
	require.Regexp(t, "Resumed 1 of 3 jobs.*pay/a was left out.*pay/b was left out", words(u.agree(asked).one("#toast")))
}

func TestPauseOfAGroupLeavesOutJobsThatTheirFilesPause(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, payJobs+`  - {name: pay/off, paused: true, schedule: "0 * * * *", command: "true"}
  - {name: ledger, labels: {team: books}, needs: [pay/off], command: "true"}
`)
	u.await("/jobs", "ledger")
	asked := u.post("/act", payTeam("pause"))
	require.Equal(t, "Pause 3 jobs?", words(asked.one("h1")))
	require.Contains(t, words(asked.one("#in-definition")), "pay/off")
	require.Equal(t, "The pause also skips the dependent runs of books.", words(asked.one("#dependants")))
	require.Contains(t, words(u.answer(payTeam("pause"), "until", "2h").one("#toast")), "Paused 3 of 4 jobs.")
	require.Contains(t, words(u.get("/jobs/pay/a").one("#paused")), "until")

	u.answer(payTeam("resume"))
	u.answer(oneJob("pause", "pay/a"))
	require.Empty(t, u.post("/act", payTeam("pause")).all("#dependants"), "pay/a keeps its pause")
}

// A repair takes over the blocked runs of a dependant's backfill, which its shard then counts as ended.
func TestBackfillCardAgreesWithItsChainAfterARepair(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	u := newUpPages(t, `jobs:
  - {name: extract, schedule: "0 0 1 1 *", working_dir: `+dir+`, command: 'test -e "${BELFRY_DUE%%-*}"'}
  - {name: load, needs: [extract], command: "true"}
`)
	fix := func(year string) { require.NoError(t, os.WriteFile(filepath.Join(dir, year), nil, 0o600)) }
	fix("2021")
	u.await("/jobs/load", "extract")
	u.agree(u.post("/ask/backfill/extract", url.Values{"from": {"2021-01-01"}, "to": {"2023-01-02"}, "parallel": {"4"}, "downstream": {"1"}}))
	chain := regexp.MustCompile(`/chains/[\w-]+`).FindString(u.await("/jobs/load", "1 run started, 1 succeeded").text)
	u.await(chain, "3 of 3 done: 1 succeeded, 2 failed")
	fix("2022")
	action, repair := formOf(u.get("/ask/repair/extract").one("form.stack"))
	repair.Set("confirm", "4")
	u.post(action, repair)
	u.await(chain, "2 of 3 done: 2 succeeded, 1 blocked")
	u.await("/jobs/load", "2 runs started, 2 succeeded, 1 waiting in a later repair")
	u.await("/jobs/extract", "3 runs started, 2 succeeded, 1 failed")
}

func TestFormForOneJobAsksAgainAboutANewPause(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, payJobs)
	u.await("/", "are fine")
	first := u.post("/act", oneJob("pause", "pay/a"))
	u.agree(first)
	require.Empty(t, u.agree(first).all("#new-pause"), "a second click")
	page := u.await("/jobs/pay/a", "unless the pause ends")
	action, resume := formOf(page.one("button[value=resume]").Parent)
	resume.Set("action", "resume")
	change := u.post("/act", oneJob("pause", "pay/a"))

	u.answer(oneJob("pause", "pay/a"), "reason", "keep off")
	require.Contains(t, words(u.agree(change).one("#new-pause")), "keep off")
	asked := u.post(action, resume)
	require.Contains(t, words(asked.one("#new-pause")), "keep off")
	require.Contains(t, words(u.agree(asked).one("#toast")), "pay/a is resumed")
}

func TestHeldJobsAreShownAndReleasedTogether(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, payJobs)
	u.await("/", "are fine")
	hold := func() {
		require.Contains(t, words(u.answer(payTeam("pause"), "hold", "deploy").one("#toast")), "Held 3 jobs.")
	}
	hold()
	require.Len(t, u.get("/jobs?health=held").all("td.name"), 3)
	require.Len(t, u.get("/jobs?health=ok").all("td.name"), 1)
	overview := u.await("/", "Nothing is due.")
	require.Contains(t, words(overview.one("#left-held")), "books, pay/a, pay/b and pay/c")
	require.NotContains(t, words(overview.one("details.problem")), "End the hold for all", "the button must be visible while its row is closed")
	require.Contains(t, words(u.agree(u.press(overview.one("#problems"))).one("#toast")), "Ended the hold of 3 jobs.")

	hold()
	require.Contains(t, words(u.answer(payTeam("resume")).one("#toast")), "Resumed 3 jobs.")
	require.Empty(t, u.get("/jobs?health=held").all("td.name"))

	u.answer(oneJob("pause", "pay/c"))
	require.Contains(t, words(u.await("/calendar", "without an end").one("#left-paused")), "pay/c")
	require.Contains(t, words(u.answer(oneJob("pause", "pay/c"), "until", "in 2h").one("#toast")), "pay/c is paused until")
}

func TestDrainForms(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, `jobs: [{name: plain, command: "true"}]`)
	const note = "Worker up-cluster-a is drained"
	host := u.await("/hosts/up-cluster-a", "Drain…")
	u.agree(u.press(host.one(".actions")))
	u.await("/members", note)

	u.press(u.await("/", note).one("#problems"))
	u.await("/hosts/up-cluster-a", "Drain…")
}
