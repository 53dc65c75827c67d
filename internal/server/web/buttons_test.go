package web

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/pages/actions"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

func TestAdviceGetsButtons(t *testing.T) {
	s := newTown(t, noon()).site(Options{Writer: func(access.Principal) admin.Writer { return nil }})
	buttons := func(who access.Principal, text string) (all []string) {
		for _, b := range forms.AdviceOf(s.env, text, site.Reader{Who: who}, "/").Buttons {
			b.Form.Del("ask")
			b.Form.Del("next")
			all = append(all, view.Address(b.Path, b.Form))
		}
		return all
	}
	for text, want := range map[string][]string{
		`"belfry dead requeue 0123abcd" runs a again`:                               {"/act?action=requeue-dead&run=0123abcd"},
		`"belfry dead requeue 0123abcd --again" runs a again`:                       {"/act?action=requeue&run=0123abcd"},
		`"belfry mark-succeeded 0123abcd --output rows=VALUE" `:                     {"/ask/mark/0123abcd"},
		`"belfry cancel 0123abcd" cancels the waiting run`:                          {"/act?action=cancel&run=0123abcd"},
		`"belfry dismiss etl/load" dismisses the skipped runs without running them`: {"/act?action=dismiss&job=etl%2Fload"},
		"belfry pause a, belfry cancel --job a, or add a worker":                    {"/act?action=pause&job=a", "/runs?job=a&state=unfinished"},
		"if it is gone for good: belfry host remove web1":                           {"/hosts/remove?host=web1"},
		"belfry host remove 'a;b'":                                                  {"/hosts"},
		"belfry host remove NAME":                                                   {"/hosts"},
		"belfry worker --cluster web":                                               nil,
		"belfry run a --host web1":                                                  nil,
	} {
		require.Equal(t, want, buttons(root(), text), text)
	}
	const mixed = "belfry graph a; belfry resume a; belfry host renew web1"
	require.Len(t, buttons(root(), mixed), 3)
	require.Len(t, buttons(access.Principal{Role: access.Admin, Scope: access.Scope{Clusters: []string{"a"}}}, mixed), 2)
	require.Equal(t, []string{"/graph/a"}, buttons(access.Principal{Role: access.Viewer}, mixed))
}

func TestChainButtonKeepsTheCommand(t *testing.T) {
	spec := chain.Spec{Kind: chain.Backfill, Jobs: []string{"a", "b/c"}, From: noon(), To: noon().Add(time.Hour), OnlyMissed: true, IncludeUnknown: true, Downstream: true}
	o, err := actions.ChainOptionsOf(forms.ChainButton(strings.Fields(spec.Command())[1:]).Form, view.Clock{Now: noon(), Zone: time.UTC})
	require.NoError(t, err)
	got := chain.Spec{Kind: o.Kind, Jobs: o.Jobs, From: o.From, To: o.To, OnlyMissed: o.OnlyMissed, IncludeUnknown: o.IncludeUnknown, Downstream: o.Downstream}
	require.Equal(t, spec.Command(), got.Command())
}

// TestButtonsOfABlockedRun presses the buttons beside real advice.
func TestButtonsOfABlockedRun(t *testing.T) {
	l, w := livePipeline(t)
	h := as(root(), l.site)
	page := get(t, h, w.runPath("load", 0))
	press := func(label string) fetched {
		for _, form := range page.all("form[hx-post]") {
			if words(form) == label {
				action, fields := formOf(form)
				asked := post(t, h, action, fields)
				action, fields = formOf(asked.one("#confirm"))
				return post(t, h, action, fields)
			}
		}
		require.FailNow(t, "there is no button", "%s in %s", label, words(page.one("#chain")))
		return fetched{}
	}
	require.Regexp(t, "^/chains/", press("Repair…").header.Get("Location"))
	require.Equal(t, http.StatusSeeOther, press("Requeue…").status)
	var kinds []run.RequestType
	for _, r := range l.requests(t) {
		kinds = append(kinds, r.Type)
	}
	require.Subset(t, kinds, []run.RequestType{run.RequestBackfill, run.RequestRequeue})

	viewer := get(t, as(access.Principal{Name: "v", Role: access.Viewer}, l.site), w.runPath("load", 0))
	require.Contains(t, words(viewer.one("#chain")), "belfry repair")
	require.NotContains(t, words(viewer.one("#chain")), "Repair…")
}

func TestDismissDiscardsTheLastLostDueTime(t *testing.T) {
	t.Parallel()
	w := newTown(t, time.Now().UTC())
	due := w.now.Truncate(time.Hour)
	lost := run.NewID("load", due, "")
	w.job(job.Job{Name: "load", Cluster: "cluster-a", Schedule: "@hourly", Action: job.Action{Command: shell("true")}}, due.Add(-time.Hour), "ci")
	value, err := topic.EncodeState(jobstate.JobState{Job: "load", Links: &jobstate.Links{Lost: []jobstate.Lost{{Run: lost, Due: due}}}})
	w.add(w.names.State(), w.shard("load"), "load", value, err, w.now)
	l := liveOf(t, w)

	post(t, as(root(), l.site), "/act", url.Values{"action": {"dismiss"}, "job": {"load"}, "confirm": {"1"}})
	sent := l.requests(t)
	require.Len(t, sent, 1)
	require.Equal(t, run.RequestDiscard, sent[0].Type)
	require.Equal(t, lost, sent[0].Run)
}
