package web

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/advice"
	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// buttonsOf returns the buttons that a principal gets for actions.
func buttonsOf(t *testing.T, who access.Principal, actions ...advice.Action) []forms.Button {
	s := newTown(t, noon()).site(Options{Writer: func(access.Principal) admin.Writer { return nil }})
	return forms.AdviceOf(s.env, advice.Advice{Actions: actions}, site.Reader{Who: who}, "/").Buttons
}

func TestAdviceGetsButtons(t *testing.T) {
	addresses := func(who access.Principal, actions ...advice.Action) (all []string) {
		for _, b := range buttonsOf(t, who, actions...) {
			b.Form.Del("ask")
			b.Form.Del("next")
			all = append(all, view.Address(b.Path, b.Form))
		}
		return all
	}
	for want, action := range map[string]advice.Action{
		"/act?action=requeue-dead&run=0123abcd": advice.Requeue{Run: "0123abcd"},
		"/act?action=requeue&run=0123abcd":      advice.Requeue{Run: "0123abcd", Again: true},
		"/dead":                                 advice.Requeue{},
		"/ask/mark/0123abcd":                    advice.MarkSucceeded{Run: "0123abcd", Outputs: []string{"rows"}},
		"/act?action=cancel&run=0123abcd":       advice.Cancel{Run: "0123abcd"},
		"/runs?state=unfinished":                advice.Cancel{},
		"/runs/0123abcd":                        advice.Explain{Run: "0123abcd"},
		"/act?action=dismiss&job=etl%2Fload":    advice.Dismiss{Job: "etl/load"},
		"/act?action=pause&job=a":               advice.Pause{Job: "a"},
		"/runs?job=a&state=unfinished":          advice.CancelWaiting{Job: "a"},
		"/hosts/remove?host=a%3Bb":              advice.RemoveHost{Host: "a;b"},
		"/hosts":                                advice.RemoveHost{},
	} {
		require.Equal(t, []string{want}, addresses(root(), action), action.Command())
	}

	mixed := []advice.Action{advice.Graph{Job: "a"}, advice.Resume{Job: "a"}, advice.ListHosts{}}
	require.Len(t, addresses(root(), mixed...), 3)
	require.Len(t, addresses(access.Principal{Role: access.Admin, Scope: access.Scope{Clusters: []string{"a"}}}, mixed...), 2)
	require.Equal(t, []string{"/graph/a"}, addresses(access.Principal{Role: access.Viewer}, mixed...))
}

func TestChainButtonKeepsTheCommand(t *testing.T) {
	for _, spec := range []chain.Spec{
		{Kind: chain.Backfill, Jobs: []string{"a", "b/c"}, From: noon(), To: noon().Add(time.Hour), OnlyMissed: true, IncludeUnknown: true, Downstream: true},
		{Kind: chain.Repair, Jobs: []string{"a"}, From: noon(), IncludeMissed: true, ExcludePaused: true},
	} {
		o, err := forms.ChainOptionsOf(buttonsOf(t, root(), spec)[0].Form, view.Clock{Now: noon(), Zone: time.UTC})
		require.NoError(t, err)
		got := chain.Spec{
			Kind: o.Kind, Jobs: o.Jobs, From: o.From, To: o.To, OnlyMissed: o.OnlyMissed, IncludeUnknown: o.IncludeUnknown,
			IncludeMissed: o.IncludeMissed, ExcludePaused: o.ExcludePaused, Downstream: o.Downstream,
		}
		require.Equal(t, spec.Command(), got.Command())
	}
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
