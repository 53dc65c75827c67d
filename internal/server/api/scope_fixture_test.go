package api_test

import (
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// secret is in every record that the limited caller of the fixture must not see.
const secret = "SECRET"

// past writes the records of an installation's last hours.
type past struct {
	*world
	now     time.Time
	records []*kgo.Record
	runs    []run.ID
}

// ago returns a time that is on no schedule of the fixture.
func (p *past) ago(minutes int) time.Time {
	return p.now.Add(-time.Duration(minutes)*time.Minute - time.Second)
}

func (p *past) add(name, key string, at time.Time, value []byte, err error) {
	require.NoError(p.t, err)
	r, n := &kgo.Record{Topic: name, Key: []byte(key), Value: value, Timestamp: at}, p.topics.Names
	if name == n.Jobs() || name == n.Events() || name == n.Notices() || name == n.State() {
		r.Partition = topic.Partition(key, p.topics.Shards)
	}
	p.records = append(p.records, r)
}

func (p *past) flush() {
	require.NoError(p.t, p.topics.Client.ProduceSync(p.t.Context(), p.records...).FirstErr())
	p.records = nil
}

func (p *past) define(j job.Job, minutes int) {
	value, err := topic.EncodeJob(topic.Job{AppliedAt: p.ago(minutes), AppliedBy: "ci", Job: j})
	p.add(p.topics.Names.Jobs(), j.Name, p.ago(minutes), value, err)
}

func (p *past) remove(name string, minutes int) {
	p.add(p.topics.Names.Jobs(), name, p.ago(minutes), nil, nil)
}

func (p *past) audit(r audit.Record, minutes int) {
	r.ID, r.At, r.By = "id", p.ago(minutes), "ann"
	value, err := topic.EncodeAudit(r)
	p.add(p.topics.Names.Audit(), r.Key(), r.At, value, err)
}

// edited writes the audit record of a change. Either side may be nil.
func (p *past) edited(before, after *job.Job, minutes int) {
	r := audit.Record{Action: audit.JobDelete}
	before, after = audit.Hide(before, after)
	var err error
	if before != nil {
		r.Job = before.Name
		r.Before, err = topic.Marshal(before)
		require.NoError(p.t, err)
	}
	if after != nil {
		r.Job, r.Action = after.Name, audit.JobPut
		r.After, err = topic.Marshal(after)
		require.NoError(p.t, err)
	}
	p.audit(r, minutes)
}

func (p *past) event(e run.Event) {
	value, err := topic.EncodeEvent(e)
	p.add(p.topics.Names.Events(), e.Job, e.At, value, err)
}

// attempt gives the minutes ago at which a run was due and staged, started and failed. With an
// end of 0 it is still running.
type attempt struct {
	due, start, end int
	trigger         run.Trigger
}

// ran writes a run that prints text, with its dead letter, its notice and the discard of it.
func (p *past) ran(j job.Job, a attempt, text string) {
	n, due, started, ended := p.topics.Names, p.ago(a.due), p.ago(a.start), p.ago(a.end)
	id := run.NewID(j.Name, due, "")
	p.runs = append(p.runs, id)
	e := run.Event{Job: j.Name, Run: id, Cluster: j.Cluster, Due: due, Attempt: 1, Fence: 1, Trigger: a.trigger, Version: j.Version(), By: text}
	step := func(t run.EventType, at time.Time) {
		e.Type, e.At = t, at
		p.event(e)
	}
	step(run.EventEnqueued, due)
	step(run.EventClaimed, started)
	step(run.EventStarting, started)
	value, err := topic.EncodeOutput(run.Output{Run: id, Attempt: 1, Fence: 1, At: started, Stream: "stdout", Data: []byte(text + "\n")})
	p.add(n.Output(j.Cluster), string(id), started, value, err)
	if a.end == 0 {
		return
	}
	e.Outcome = &run.Outcome{State: run.StateFailed, ExitCode: 1, StartedAt: started, EndedAt: ended, Tail: text}
	step(run.EventFinished, ended)
	outcome := e.Outcome
	e.Outcome, e.State, e.Reason = nil, run.StateDead, run.ReasonAttemptsUsed
	step(run.EventEnded, ended)
	value, err = topic.EncodeDeadLetter(run.DeadLetter{At: ended, Reason: e.Reason, Outcome: outcome, Run: &run.Run{
		ID: id, Job: j.Name, Cluster: j.Cluster, Due: due, StagedAt: due, Attempt: 1, Trigger: a.trigger, Action: j.Action,
	}})
	p.add(n.DeadOf(j.Cluster), string(id), ended, value, err)
	told := run.Notice{
		Type: run.NoticeTold, ID: string(id), Job: j.Name, At: ended, When: job.WhenFailed, To: []string{"chat"},
		Run: id, Due: due, Trigger: a.trigger, Outcome: outcome,
	}
	delivered := run.Notice{Type: run.NoticeDelivered, ID: told.ID, Job: j.Name, At: ended.Add(time.Second), Target: "chat", By: text}
	for _, notice := range []run.Notice{told, delivered} {
		value, err = topic.EncodeNotice(notice)
		p.add(n.Notices(), j.Name, notice.At, value, err)
	}
	p.audit(audit.Record{Action: audit.RunDiscard, Job: j.Name, Run: id, From: text}, a.end)
}

// visibleJob returns a definition within the scopes of the tests.
func visibleJob(name string) job.Job {
	return job.Job{
		Name: name, Cluster: "cluster-a", Labels: map[string]string{"team": "data"}, Schedule: "*/30 * * * *",
		Action: job.Action{Command: []string{"echo", name}},
	}.WithDefaults()
}

// scopeCase is a scope and a way to put a job outside of it.
type scopeCase struct {
	scope access.Scope
	hide  func(*job.Job)
}

func scopeCases() map[string]scopeCase {
	return map[string]scopeCase{
		"label":   {access.Scope{Labels: map[string]string{"team": "data"}}, func(j *job.Job) { j.Labels = map[string]string{"team": secret} }},
		"cluster": {access.Scope{Clusters: []string{"cluster-a"}}, func(j *job.Job) { j.Cluster = "cluster-b" }},
	}
}

// write writes what the scope covers and, if withHidden is set, the rest. The job "reused" has
// the name of a hidden one, "arrived" came into the scope, and "left" went out of it, which
// looks like its deletion. It returns the IDs of the hidden runs.
func (p *past) write(c scopeCase, withHidden bool) []run.ID {
	mine, reused, arrived, left := visibleJob("mine"), visibleJob("reused"), visibleJob("arrived"), visibleJob("left")
	moved := func(j job.Job) job.Job { // with a label, the version stays
		c.hide(&j)
		j.Description = secret
		return j
	}
	other := func(name string) job.Job {
		j := moved(visibleJob(name))
		j.Command = []string{"echo", secret}
		return j
	}
	theirs, gone, former, beforeArrival, afterLeaving := other("theirs"), other("gone"), other("reused"), moved(arrived), moved(left)
	p.define(mine, 300)
	p.define(left, 300)
	if withHidden {
		for _, j := range []job.Job{theirs, gone, former, beforeArrival} {
			p.define(j, 300)
		}
		p.remove("gone", 180)
		p.remove("reused", 180)
		p.define(afterLeaving, 180)
	} else {
		p.remove("left", 180)
	}
	p.define(reused, 120)
	p.define(arrived, 120)

	// Letters and entries are named after their offsets, so the visible ones come first.
	p.edited(nil, &mine, 300)
	p.edited(nil, &reused, 120)
	p.ran(mine, attempt{20, 20, 19, run.TriggerSchedule}, "of mine")
	p.ran(left, attempt{240, 240, 239, run.TriggerSchedule}, "before leaving")
	p.ran(reused, attempt{280, 100, 99, run.TriggerBackfill}, "backfilled")
	p.ran(arrived, attempt{121, 119, 118, run.TriggerSchedule}, "staged before arriving")
	p.runs = nil
	if withHidden {
		p.edited(nil, &theirs, 300)
		p.edited(&former, nil, 180)
		p.edited(&beforeArrival, &arrived, 120)
		p.edited(&left, &afterLeaving, 180)
		p.audit(audit.Record{Action: audit.JobPause, Job: "reused", From: secret}, 200)
		p.ran(theirs, attempt{10, 10, 9, run.TriggerSchedule}, secret)
		p.ran(gone, attempt{240, 240, 239, run.TriggerSchedule}, secret)
		p.ran(former, attempt{190, 190, 30, run.TriggerSchedule}, secret)
		p.ran(former, attempt{185, 185, 0, run.TriggerSchedule}, secret)
		p.ran(former, attempt{250, 50, 49, run.TriggerReplay}, secret)
		p.ran(beforeArrival, attempt{200, 200, 199, run.TriggerSchedule}, secret)
		p.ran(afterLeaving, attempt{181, 179, 178, run.TriggerSchedule}, secret)
		p.leftBehind(former)
	}
	p.flush()
	return p.runs
}

// leftBehind writes a skip, a backfill and the state of a hidden job.
func (p *past) leftBehind(j job.Job) {
	at := p.ago(230)
	progress := run.Progress{ID: "backfill", By: secret, At: at, From: at, To: at, Phase: run.PhasePaused}
	p.event(run.Event{Type: run.EventSkipped, Job: j.Name, Cluster: j.Cluster, At: at, Due: at, Through: at.Add(time.Second), Count: 2, Reason: strings.ToLower(secret)})
	p.event(run.Event{Type: run.EventBackfill, Job: j.Name, At: at, Progress: &progress})
	value, err := topic.EncodeState(jobstate.JobState{
		Job:       j.Name,
		Active:    []jobstate.Active{{ID: p.runs[3], Due: p.ago(185), Attempt: 1, Phase: phase.Running, Cluster: j.Cluster, Started: p.ago(185), Holder: secret}},
		Recent:    []jobstate.Summary{{ID: p.runs[2], Due: p.ago(190), State: run.StateDead, EndedAt: p.ago(30), Took: 160 * time.Minute}},
		Backfills: []jobstate.Backfill{{Progress: progress}},
	})
	p.add(p.topics.Names.State(), j.Name, at, value, err)
}
