package web

import (
	"net/url"
	"strings"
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

func TestTimedPauseOfSeveralJobsKeepsALongerOne(t *testing.T) {
	t.Parallel()
	u := newUpPages(t, `jobs: [{name: stopped, schedule: "@daily", command: "true"}, {name: other, schedule: "@daily", command: "true"}]`)
	u.await("/jobs/stopped", "Skip the next run")
	u.post("/act", url.Values{"action": {"pause"}, "job": {"stopped"}, "confirm": {"1"}, "next": {"/jobs"}})
	u.await("/jobs/stopped", "Resume")

	form := url.Values{"action": {"pause"}, "job": {"stopped", "other"}, "until": {"in 2h"}, "confirm": {"2"}, "next": {"/jobs"}}
	said := words(u.post("/act", form).root)
	require.Contains(t, said, "Paused 1 of 2 jobs.")
	require.Contains(t, strings.ToLower(said), "stopped keeps its longer pause")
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
