package web

import (
	"cmp"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/html"

	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/server/web/pages/actions"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// actionCase is an action that two people send, one after the other.
type actionCase struct {
	path string // the default is /act
	// prepare brings the jobs into a state, and returns the form. It may set path.
	prepare func(a *actors, c *actionCase) url.Values
	// first and second match the messages. happened checks the state after each of them.
	first, second string
	happened      func(a *actors) bool
	// misfit returns the fields for an item to which the action does not apply, and refusal matches that message.
	misfit  func(a *actors) url.Values
	refusal string
}

// actors are two people at one "belfry up".
type actors struct {
	*upPages
	other *upPages
	job   string // of the present case
	run   string
}

const actionJobs = `jobs:
  - {name: idle, command: "true"}
  - {name: in-file, command: "true", paused: true}
  - {name: pause, command: "true"}
  - {name: resume, command: "true"}
  - {name: release, command: "true"}
  - {name: run, command: "true"}
  - {name: cancel-backlog, command: "true"}
  - {name: delete, command: "true"}
  - {name: skip, command: "true", schedule: "@yearly"}
  - {name: unskip, command: "true", schedule: "@yearly"}
  - {name: mute, command: "true"}
  - {name: unmute, command: "true"}
  - {name: cancel, command: "exec tail -f /dev/null"}
  - {name: requeue-dead, command: "false"}
  - {name: requeue, command: "false"}
  - {name: replay, command: "false"}
  - {name: discard, command: "false"}
  - {name: mark, command: "false"}
  - {name: backfill, command: "true", schedule: "@yearly"}
  - {name: rerun-downstream, command: "false", schedule: "@yearly"}
  - {name: upstream, command: "false", schedule: "@yearly"}
  - {name: dismiss, command: "true", needs: [upstream], needs_timeout: 1s}
  - {name: team/a, command: "true"}
  - {name: team/b, command: "true"}
  - {name: team/c, command: "true"}
`

func newActors(t *testing.T) *actors {
	t.Helper()
	a := &actors{upPages: newUpPages(t, actionJobs)}
	secret := words(a.post("/tokens", url.Values{"name": {"bob"}, "role": {"editor"}, "expires": {"1d"}}).one("#secret"))
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	a.other = &upPages{t: t, base: a.base, client: &http.Client{Jar: jar}}
	require.Contains(t, words(a.other.post("/login", url.Values{"token": {secret}}).one("#who")), "token:bob")
	a.await("/jobs", "team/c")
	a.await("/", "are fine")
	return a
}

// submit posts a form, confirms it unless that would override something, and returns the message.
func (u *upPages) submit(path string, form url.Values) string {
	u.t.Helper()
	page := u.post(path, form)
	if len(page.all("#overrides")) > 0 {
		return words(page.one("#overrides"))
	}
	if len(page.all("#confirm")) > 0 && len(page.all("[role=alert]")) == 0 {
		action, fields := formOf(page.one("#confirm"))
		maps.Copy(fields, form)
		page = u.post(action, fields)
	}
	return words(slices.Concat(page.all("[role=alert]"), page.all("#error"), page.all("#toast"))[0])
}

func (a *actors) act(action string, fields ...string) {
	form := url.Values{"action": {action}, "job": {a.job}, "next": {"/jobs"}}
	for pair := range slices.Chunk(fields, 2) {
		form.Set(pair[0], pair[1])
	}
	a.submit("/act", form)
}

func (a *actors) runsOf(job, state string) []*html.Node {
	return a.get("/runs?job=" + job + "&state=" + state).all("[data-open]")
}

// awaitRun returns the ID of a run of a job, once it has that state.
func (a *actors) awaitRun(job, state string) string {
	site.Await(a.t, patience, "a run of "+job+" that is "+state, func() bool { return len(a.runsOf(job, state)) > 0 })
	if state == "failed" { // a worker reports that before the scheduler has ended the run
		site.Await(a.t, patience, "its dead letter", func() bool { return len(a.get("/dead?job="+job).all("[data-open]")) > 0 })
	}
	return strings.TrimPrefix(attr(a.runsOf(job, state)[0], "data-open"), "/runs/")
}

func (a *actors) backfill(job string) {
	a.submit("/ask/backfill/"+job, url.Values{"from": {"2025-01-01"}, "to": {"2025-01-01"}, "parallel": {"1"}})
}

func jobPageHas(text string, wanted bool) func(*actors) bool {
	return func(a *actors) bool {
		return strings.Contains(words(a.get("/jobs/"+a.job).one("main")), text) == wanted
	}
}

func hasRuns(n int, state string) func(*actors) bool {
	return func(a *actors) bool { return len(a.runsOf(a.job, state)) == n }
}

// after prepares a case by another action on its job.
func after(action string, fields ...string) func(*actors, *actionCase) url.Values {
	return func(a *actors, _ *actionCase) url.Values {
		a.act(action, fields...)
		return url.Values{"hold": {"deploy"}}
	}
}

func withRun(state string) func(*actors, *actionCase) url.Values {
	return func(a *actors, _ *actionCase) url.Values {
		a.act("run")
		a.run = a.awaitRun(a.job, state)
		return url.Values{"run": {a.run}}
	}
}

func fieldsOf(name, value string) func(*actors) url.Values {
	return func(*actors) url.Values { return url.Values{name: {value}} }
}

func jobActionCases() map[string]actionCase {
	missing, idle := fieldsOf("job", "nowhere"), fieldsOf("job", "idle")
	return map[string]actionCase{
		"pause": {first: "pause is paused", second: "was already paused", happened: jobPageHas("This job is paused", true), misfit: missing, refusal: "no job"},
		"resume": {
			prepare: after("pause"), first: "resume is resumed", second: "was not paused", happened: jobPageHas("This job is paused", false),
			misfit: fieldsOf("job", "in-file"), refusal: "stays paused",
		},
		"release": {
			prepare: after("pause", "hold", "deploy"), first: "no longer held", second: "was not held", happened: jobPageHas("held for deploy", false),
			misfit: idle, refusal: "idle was not held",
		},
		"cancel-backlog": {
			prepare: func(a *actors, _ *actionCase) url.Values {
				a.act("pause", "hold", "deploy")
				a.act("run")
				return nil
			},
			first: "Cancelled 1 waiting run", second: "has no waiting runs", happened: hasRuns(1, "cancelled"), misfit: idle, refusal: "has no waiting runs",
		},
		"dismiss": {
			prepare: func(a *actors, _ *actionCase) url.Values {
				a.submit("/ask/backfill/upstream", url.Values{"from": {"2025-01-01"}, "to": {"2025-01-01"}, "parallel": {"1"}, "downstream": {"1"}})
				a.await("/jobs/dismiss", "1 run skipped because of a dependency")
				return nil
			},
			first: "Dismissed 1 skipped run", second: "no skipped runs", happened: jobPageHas("1 run skipped because", false), misfit: idle, refusal: "no skipped runs",
		},
		"delete": {first: "delete is deleted", second: "no job", happened: jobPageHas("This job was deleted", true), misfit: fieldsOf("job", "upstream"), refusal: "needed by dismiss"},
		"skip":   {first: `will skip its run at [^,]*$`, second: "already requested", happened: jobPageHas("is skipped on request", true), misfit: idle, refusal: "no next due time"},
		"unskip": {prepare: after("skip"), first: "will not skip", second: "no skip to undo", happened: jobPageHas("is skipped on request", false), misfit: idle, refusal: "no skip to undo"},
		"mute": {
			prepare: func(*actors, *actionCase) url.Values { return url.Values{"until": {"in 2d"}} },
			first:   "is muted until", second: "is muted until", happened: jobPageHas("is muted", true), misfit: fieldsOf("until", "yesterday"), refusal: "UTC is in the past",
		},
		"unmute": {prepare: after("mute", "until", "in 2d"), first: "no longer muted", second: "is not muted", happened: jobPageHas("is muted", false), misfit: idle, refusal: "is not muted"},
	}
}

func runActionCases() map[string]actionCase {
	succeeded := func(a *actors) url.Values { return url.Values{"run": {a.awaitRun("idle", "succeeded")}} }
	held := func(a *actors) url.Values { return url.Values{"run": {a.awaitRun("backfill", "unfinished")}} }
	repeated := func(a *actors) bool { return hasRuns(2, "")(a) && len(a.get("/runs/"+a.run).all("#requeued")) == 1 }
	repeat := actionCase{prepare: withRun("failed"), first: "is queued again as", second: "was already requeued as", happened: repeated, misfit: held, refusal: "has not ended"}
	downstream := repeat
	downstream.first = "runs again as"
	downstream.prepare = func(a *actors, _ *actionCase) url.Values {
		a.backfill(a.job)
		a.run = a.awaitRun(a.job, "failed")
		return url.Values{"run": {a.run}}
	}
	return map[string]actionCase{
		"requeue-dead": repeat, "requeue": repeat, "replay": repeat, "rerun-downstream": downstream,
		"cancel": {
			prepare: withRun("running"), first: "is cancelled", second: "has already ended: cancelled", happened: hasRuns(1, "cancelled"),
			misfit: succeeded, refusal: "has already ended: succeeded",
		},
		"discard": {
			prepare: withRun("failed"), first: "is discarded", second: "was already discarded", misfit: succeeded, refusal: "has already ended: succeeded",
			happened: func(a *actors) bool { return len(a.get("/runs/"+a.run).all("#discarded")) == 1 },
		},
		"mark": {
			prepare: func(a *actors, c *actionCase) url.Values {
				c.path = "/ask/mark/" + withRun("failed")(a, c).Get("run")
				return nil
			},
			first: "is marked as succeeded", second: "was already marked", misfit: fieldsOf("output.x", "1"), refusal: "is not an output",
			happened: func(a *actors) bool { return len(a.get("/runs/"+a.run).all("#marked")) == 1 },
		},
	}
}

func otherActionCases() map[string]actionCase {
	worker := func(a *actors, _ *actionCase) url.Values {
		return url.Values{"worker": {words(a.get("/members").all("[data-row]")[0])}}
	}
	drained := func(wanted bool) func(*actors) bool {
		return func(a *actors) bool { return strings.Contains(a.get("/members").text, "Undrain") == wanted }
	}
	nobody := fieldsOf("worker", "nobody")
	return map[string]actionCase{
		"drain":   {prepare: worker, first: "is drained", second: "was already drained", happened: drained(true), misfit: nobody, refusal: "no worker"},
		"undrain": {prepare: worker, first: "can start runs again", second: "was not drained", happened: drained(false), misfit: nobody, refusal: "no worker"},
		"backfill": {
			path: "/backfills/pause/backfill",
			prepare: func(a *actors, _ *actionCase) url.Values {
				a.backfill(a.job)
				return url.Values{"backfill": {attr(a.await("/jobs/backfill", "Backfills").all("[name=backfill]")[0], "value")}}
			},
			first: "backfill is paused", second: "was already paused", happened: jobPageHas("Backfills paused", true),
		},
	}
}

func (c actionCase) check(t *testing.T, a *actors, name string) {
	a.t, a.other.t, a.job = t, t, name
	form := url.Values{"action": {name}, "job": {name}, "next": {"/jobs"}}
	if c.prepare != nil {
		maps.Copy(form, c.prepare(a, &c))
	}
	path := cmp.Or(c.path, "/act")
	for i, who := range []*upPages{a.upPages, a.other} {
		said := who.submit(path, form)
		pending := strings.Contains(said, outcome.Undecided) || strings.Contains(said, "being cancelled")
		if i == 0 && pending { // on a busy machine
			site.Await(t, patience, "the effect", func() bool { return c.happened(a) })
			continue
		}
		require.Regexp(t, []string{c.first, c.second}[i], said)
		require.True(t, c.happened(a), "after: %s", said)
	}
	if c.misfit != nil {
		maps.Copy(form, c.misfit(a))
		require.Regexp(t, c.refusal, a.submit(path, form))
		require.True(t, c.happened(a), "after the refusal")
	}
}

// TestEveryAction sends each action from two sessions, and for an item to which it does not apply.
func TestEveryAction(t *testing.T) {
	t.Parallel()
	cases := jobActionCases()
	maps.Copy(cases, runActionCases())
	maps.Copy(cases, otherActionCases())
	for _, action := range actions.All() {
		_, listed := cases[action.Name]
		require.True(t, listed || action.Name == "run", "the action %s needs a case", action.Name)
	}
	a := newActors(t)
	a.act("run", "job", "idle")
	a.act("pause", "job", "backfill", "hold", "test")
	a.act("run", "job", "backfill")
	last := []string{"drain", "undrain"} // no run starts between them
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		if !slices.Contains(last, name) {
			t.Run(name, func(t *testing.T) { cases[name].check(t, a, name) })
		}
	}
	for _, check := range []struct {
		name string
		run  func(*testing.T, *actors)
	}{{"run", checkRunForms}, {"once more", checkOnceMore}, {"older pause", checkOlderPause}} {
		t.Run(check.name, func(t *testing.T) {
			a.t, a.other.t = t, t
			check.run(t, a)
		})
	}
	for _, name := range last {
		t.Run(name, func(t *testing.T) { cases[name].check(t, a, name) })
	}
}

// checkRunForms differs from the other cases, because two people who ask for a run each get one.
func checkRunForms(t *testing.T, a *actors) {
	form := url.Values{"action": {"run"}, "job": {"run"}, "seen": {"1"}}
	a.submit("/act", form)
	require.Contains(t, a.submit("/act", form), "was already requested")
	require.Contains(t, a.submit("/ask/run/run", form), "was already requested")
	a.other.submit("/act", form)
	site.Await(t, patience, "a run for each", func() bool { return len(a.runsOf("run", "succeeded")) == 2 })
	require.Len(t, a.runsOf("run", ""), 2)

	require.Contains(t, a.submit("/ask/timer/run", url.Values{"at": {"yesterday 09:00"}}), "has already passed")
	require.NotContains(t, a.get("/audit?job=run").text, "timer")
	form.Set("job", "nowhere")
	require.Contains(t, a.submit("/act", form), "no job")
}

func checkOnceMore(t *testing.T, a *actors) {
	a.job = "team/a"
	requeued := strings.TrimPrefix(attr(a.get("/dead?all=1&job=requeue-dead").all("[data-open]")[0], "data-open"), "/runs/")
	a.act("requeue-dead", "run", requeued)
	open := a.awaitRun("upstream", "failed")
	said := a.submit("/act", url.Values{"action": {"discard"}, "run": {requeued, open}, "next": {"/dead"}})
	require.Regexp(t, "Discarded 1 of 2 runs.*was already requeued", said)

	before := len(a.runsOf("requeue-dead", ""))
	asked := a.post("/act", url.Values{"action": {"requeue"}, "run": {requeued}})
	require.Contains(t, words(asked.one("#overrides")), "was already requeued")
	a.agree(asked)
	require.Contains(t, words(a.agree(asked).one("#toast")), "was already requeued")
	site.Await(t, patience, "one more run", func() bool { return len(a.runsOf("requeue-dead", "")) == before+1 })
}

func checkOlderPause(t *testing.T, a *actors) {
	a.job = "team/a"
	a.act("pause", "reason", "corrupts data")
	require.Contains(t, a.other.submit("/act", url.Values{"action": {"pause"}, "job": {a.job}, "next": {"/jobs"}}), "was already paused")
	all := url.Values{"action": {"pause"}, "all": {"1"}, "folder": {"team/"}, "next": {"/jobs"}}
	a.agree(a.post("/act", all))
	all.Set("action", "resume")
	asked := a.post("/act", all)
	require.Regexp(t, "team/a, paused by .*: corrupts data", words(asked.one("#overrides")))
	require.NotContains(t, words(asked.one("#overrides")), "bob")
	require.Regexp(t, "Resumed 2 of 3 jobs.*team/a was left out", words(a.agree(asked).one("#toast")))
	require.Contains(t, words(a.other.agree(asked).one("#toast")), "Nothing has changed.")
	require.True(t, jobPageHas("corrupts data", true)(a))

	action, fields := formOf(asked.one("#confirm"))
	fields["include"] = fields["offered"]
	require.Contains(t, words(a.post(action, fields).one("#toast")), "Resumed 1 of 3 jobs.")
	require.True(t, jobPageHas("This job is paused", false)(a))
}
