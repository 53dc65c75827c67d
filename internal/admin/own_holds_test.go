package admin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// A deployment pauses all jobs and resumes them. Each job must then have the pause that it had before.
func TestDeploymentKeepsTheOwnPauseOfEachJob(t *testing.T) {
	b := newBackends(t)
	b.serve()
	monday := b.ago(-3000).UTC()
	cases := map[string]struct {
		own     *adjustments.Request
		state   jobstate.JobState
		pending bool // no scheduler reads the requests until the deployment has ended
	}{
		"running":         {},
		"running-pending": {pending: true},
		"reason":          {own: &adjustments.Request{Reason: "do not run"}},
		"reason-pending":  {own: &adjustments.Request{Reason: "do not run"}, pending: true},
		"no-reason":       {own: &adjustments.Request{}},
		"timed":           {own: &adjustments.Request{Reason: "holiday", Until: monday}},
		"shorter":         {own: &adjustments.Request{Until: b.ago(-10).UTC()}},
		"timed-pending":   {own: &adjustments.Request{Until: monday}, pending: true},
		"failures":        {state: jobstate.JobState{Paused: true, Adjustments: jobstate.Adjustments{PausedAfterFailures: 3, PausedAt: b.ago(5).UTC()}}},
	}
	for way, w := range map[string]admin.Writer{"kafka": b.steer.As(ann()), "server": b.client.Writer()} {
		for span, until := range map[string]time.Time{"open": {}, "hour": b.ago(-60)} {
			for title, c := range cases {
				name := way + "-" + span + "-" + title
				b.define(hourly(name, "east"))
				stateAfterRequests := func() jobstate.JobState {
					st := c.state
					st.Job = name
					for _, r := range b.requests(name) {
						st.Adjust(&r)
					}
					return st
				}
				schedule := func() {
					value, err := topic.EncodeState(stateAfterRequests())
					b.put(b.kafka.Topics.Names.State(), name, value, err)
				}
				send := func(h adjustments.Request, verb adjustments.Verb) {
					h.Verb, h.Job, h.Recalls = verb, name, &recalls.Set{}
					_, err := w.Adjust(t.Context(), h)
					require.NoError(t, err, name)
					if !c.pending {
						schedule()
					}
				}
				schedule()
				if c.own != nil {
					send(*c.own, adjustments.Pause)
				}
				before := stateAfterRequests()
				send(adjustments.Request{Reason: "deploy", Until: until, Bulk: true}, adjustments.Pause)
				require.True(t, stateAfterRequests().Paused, name)
				if before.Paused {
					require.Equal(t, before, stateAfterRequests(), name)
				}
				send(adjustments.Request{Reason: "deploy", Bulk: true}, adjustments.Resume)
				require.Equal(t, before, stateAfterRequests(), name)
				if c.own != nil {
					schedule()
					j, err := b.kafka.JobStatus(t.Context(), name)
					require.NoError(t, err)
					require.Equal(t, c.own.Reason, j.Pause.Reason, name)
				}
			}
		}
	}
}

// Without the audit log, a sender cannot know that a resume still waits for the shard.
func TestBulkPauseWithoutTheRightToReadTheAuditLog(t *testing.T) {
	b := newBroker(t)
	b.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: b.kafka.Topics.Names.Audit(), Err: kerr.TopicAuthorizationFailed, Count: -1})
	w := b.steer.As(ann())
	inAnHour := b.ago(-60)
	for name, c := range map[string]struct {
		holds            jobstate.Adjustments
		resumed          bool
		until, wantUntil time.Time
	}{
		"resumed":          {resumed: true},
		"resumed-timed":    {resumed: true, until: inAnHour, wantUntil: inAnHour},
		"resumed-failures": {resumed: true, holds: jobstate.Adjustments{PausedAfterFailures: 3, PausedAt: b.ago(5)}},
		"paused-timed":     {until: inAnHour},
	} {
		b.define(hourly(name, "east"))
		st := jobstate.JobState{Job: name, Paused: true, Adjustments: c.holds}
		value, err := topic.EncodeState(st)
		b.put(b.kafka.Topics.Names.State(), name, value, err)
		options := requests.SendOptions{Recalls: &recalls.Set{}}
		if c.resumed {
			_, err = w.Adjust(t.Context(), adjustments.Request{Verb: adjustments.Resume, Job: name, SendOptions: options})
			require.NoError(t, err, name)
		}
		_, err = w.Adjust(t.Context(), adjustments.Request{Verb: adjustments.Pause, Job: name, Reason: "deploy", Until: c.until, Bulk: true, SendOptions: options})
		require.NoError(t, err, name)
		for _, r := range b.requests(name) {
			st.Adjust(&r)
		}
		require.True(t, st.Paused, name)
		require.WithinDuration(t, c.wantUntil, st.Adjustments.PausedUntil, 0, name)
	}

	_, err := w.Adjust(t.Context(), adjustments.Request{Verb: adjustments.Resume, Job: "resumed", Reason: "deploy", Bulk: true})
	require.ErrorIs(t, err, kerr.TopicAuthorizationFailed, "the reasons of pauses are unknown")
}

// The run for which a deployment has waited was the last failure that pause_after_failures allows.
func TestDeploymentDoesNotResumeAJobThatHasFailedTooOften(t *testing.T) {
	b := newBackends(t)
	for name, failures := range map[string]int{"below": 1, "at-limit": 2} {
		def := hourly(name, "east")
		def.PauseAfterFailures = 2
		b.define(def)
		w := b.steer.As(ann())
		h := adjustments.Request{Verb: adjustments.Pause, Job: name, Reason: "deploy", Bulk: true}
		h.Recalls = &recalls.Set{}
		_, err := w.Adjust(t.Context(), h)
		require.NoError(t, err)
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Paused: true, Watch: &jobstate.Watch{Since: b.ago(60).UTC(), Failures: failures}})
		b.put(b.kafka.Topics.Names.State(), name, value, err)

		h.Verb = adjustments.Resume
		sent, err := w.Adjust(t.Context(), h)
		require.NoError(t, err)
		require.Equal(t, failures == 2, sent.Unchanged, name)
		require.Len(t, b.requests(name), 3-failures, name)
	}
}

func TestAPauseKeepsItsAuthorThroughADeployment(t *testing.T) {
	b := newBackends(t)
	b.define(hourly("payouts", "east"))
	deployer := ann()
	deployer.Name = "deployer"
	send := func(who access.Principal, h adjustments.Request) {
		h.Job, h.Recalls = "payouts", &recalls.Set{}
		_, err := b.steer.As(who).Adjust(t.Context(), h)
		require.NoError(t, err)
		st := jobstate.JobState{Job: h.Job}
		for _, r := range b.requests(h.Job) {
			st.Adjust(&r)
		}
		value, err := topic.EncodeState(st)
		b.put(b.kafka.Topics.Names.State(), h.Job, value, err)
	}
	pause := func() jobs.Pause {
		j, err := b.kafka.JobStatus(t.Context(), "payouts")
		require.NoError(t, err)
		return *j.Pause
	}
	send(ann(), adjustments.Request{Verb: adjustments.Pause, Reason: "holiday", Until: b.ago(-3000)})
	before := pause()
	require.Equal(t, "ann", before.By)

	send(deployer, adjustments.Request{Verb: adjustments.Pause, Reason: "deploy", Bulk: true})
	require.Equal(t, before, pause())
	send(deployer, adjustments.Request{Verb: adjustments.Resume, Reason: "deploy", Bulk: true})
	require.Equal(t, before, pause())
}
