package admin_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/admin"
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
		own     *admin.AdjustRequest
		state   jobstate.JobState
		pending bool // no scheduler reads the requests until the deployment has ended
	}{
		"running":         {},
		"running-pending": {pending: true},
		"reason":          {own: &admin.AdjustRequest{Reason: "do not run"}},
		"reason-pending":  {own: &admin.AdjustRequest{Reason: "do not run"}, pending: true},
		"no-reason":       {own: &admin.AdjustRequest{}},
		"timed":           {own: &admin.AdjustRequest{Reason: "holiday", Until: monday}},
		"timed-pending":   {own: &admin.AdjustRequest{Until: monday}, pending: true},
		"failures":        {state: jobstate.JobState{Paused: true, Adjustments: jobstate.Adjustments{PausedAfterFailures: 3, PausedAt: b.ago(5).UTC()}}},
	}
	for way, w := range map[string]admin.Writer{"kafka": b.steer.As(ann()), "server": b.client} {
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
					b.put(b.kafka.Names.State(), name, value, err)
				}
				send := func(h admin.AdjustRequest, verb admin.AdjustVerb) {
					h.Verb, h.Job, h.Recalls = verb, name, &admin.Recalls{}
					_, err := w.Adjust(t.Context(), h)
					require.NoError(t, err, name)
					if !c.pending {
						schedule()
					}
				}
				schedule()
				if c.own != nil {
					send(*c.own, admin.AdjustPause)
				}
				before := stateAfterRequests()
				send(admin.AdjustRequest{Reason: "deploy", Until: until, Bulk: true}, admin.AdjustPause)
				require.True(t, stateAfterRequests().Paused, name)
				send(admin.AdjustRequest{Reason: "deploy", Bulk: true}, admin.AdjustResume)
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
	b.broker.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: b.kafka.Names.Audit(), Err: kerr.TopicAuthorizationFailed, Count: -1})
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
		b.put(b.kafka.Names.State(), name, value, err)
		options := admin.SendOptions{Recalls: &admin.Recalls{}}
		if c.resumed {
			_, err = w.Adjust(t.Context(), admin.AdjustRequest{Verb: admin.AdjustResume, Job: name, SendOptions: options})
			require.NoError(t, err, name)
		}
		_, err = w.Adjust(t.Context(), admin.AdjustRequest{Verb: admin.AdjustPause, Job: name, Reason: "deploy", Until: c.until, Bulk: true, SendOptions: options})
		require.NoError(t, err, name)
		for _, r := range b.requests(name) {
			st.Adjust(&r)
		}
		require.True(t, st.Paused, name)
		require.WithinDuration(t, c.wantUntil, st.Adjustments.PausedUntil, 0, name)
	}

	_, err := w.Adjust(t.Context(), admin.AdjustRequest{Verb: admin.AdjustResume, Job: "resumed", Reason: "deploy", Bulk: true})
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
		h := admin.AdjustRequest{Verb: admin.AdjustPause, Job: name, Reason: "deploy", Bulk: true}
		h.Recalls = &admin.Recalls{}
		_, err := w.Adjust(t.Context(), h)
		require.NoError(t, err)
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Paused: true, Watch: &jobstate.Watch{Since: b.ago(60).UTC(), Failures: failures}})
		b.put(b.kafka.Names.State(), name, value, err)

		h.Verb = admin.AdjustResume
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
	send := func(who access.Principal, h admin.AdjustRequest) {
		h.Job, h.Recalls = "payouts", &admin.Recalls{}
		_, err := b.steer.As(who).Adjust(t.Context(), h)
		require.NoError(t, err)
		st := jobstate.JobState{Job: h.Job}
		for _, r := range b.requests(h.Job) {
			st.Adjust(&r)
		}
		value, err := topic.EncodeState(st)
		b.put(b.kafka.Names.State(), h.Job, value, err)
	}
	pause := func() admin.Pause {
		j, err := b.kafka.JobStatus(t.Context(), "payouts")
		require.NoError(t, err)
		return *j.Pause
	}
	send(ann(), admin.AdjustRequest{Verb: admin.AdjustPause, Reason: "holiday", Until: b.ago(-3000)})
	before := pause()
	require.Equal(t, "ann", before.By)

	send(deployer, admin.AdjustRequest{Verb: admin.AdjustPause, Reason: "deploy", Bulk: true})
	require.Equal(t, admin.Pause{By: "ann", At: before.At, Reason: "holiday"}, pause())
	send(deployer, admin.AdjustRequest{Verb: admin.AdjustResume, Reason: "deploy", Bulk: true})
	require.Equal(t, before, pause())
}
