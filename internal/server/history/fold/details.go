package fold

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"reflect"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// storeBlocked writes what a state says is blocked or lost. Shards write the state whenever that changes.
func (b *batch) storeBlocked(ctx context.Context, blocked *jobstate.Blocked, at *model.Record) error {
	query, args := "DELETE FROM blocked WHERE name = ?", []any{string(at.Key)}
	if blocked != nil {
		query, args = "INSERT INTO blocked VALUES (?1, ?2) ON CONFLICT DO UPDATE SET body = ?2 WHERE body <> ?2", append(args, model.JSONText(blocked))
	}
	return b.changeJob(ctx, at, query, args...)
}

// changeJob stores a part of the state at, and tells the listeners if that has changed.
func (b *batch) changeJob(ctx context.Context, at *model.Record, query string, args ...any) error {
	changed, err := b.w.Change(ctx, query, args...)
	if err != nil {
		return fmt.Errorf("storing the state of job %s: %w", at.Key, err)
	}
	if changed > 0 {
		b.publish(model.Change{Kind: model.KindJob, Job: string(at.Key)}, at)
	}
	return nil
}

// noteDeadline stores the deadline of a record of the notices topic, if it has one. States have all
// deadlines, but Kafka keeps only the latest state, and those of releases up to 0.8 have none.
func (w *Writer) noteDeadline(ctx context.Context, record []byte) error {
	if !bytes.Contains(record, []byte(`"until"`)) {
		return nil
	}
	n, _ := topic.DecodeNotice(record) // an unreadable one has no occasion
	aboutDeadline := n.When == job.WhenNotDone || n.When == job.WhenNoSuccess
	if n.Type != run.NoticeTold || !aboutDeadline {
		return nil
	}
	return w.storeDeadline(ctx, n.Job, &jobstate.Deadline{Due: n.Due, Until: n.Until, Cluster: n.Cluster})
}

func (w *Writer) storeDeadline(ctx context.Context, name string, d *jobstate.Deadline) error {
	return w.Exec(ctx, "INSERT OR IGNORE INTO deadlines (job, due, until, cluster) VALUES (?, ?, ?, ?)", name, model.Micros(d.Due), model.Micros(d.Until), d.Cluster)
}

// stateDetails has what a state adds to the tables beside runs. Most states add nothing.
type stateDetails struct {
	roster     model.Roster
	timers     *jobstate.TimerState
	backlog    timerBacklog
	paused     bool
	holds      jobstate.Holds
	notInTime  bool
	verdict    model.Verdict
	unreadable bool // schedulers set the job aside
	blocked    *jobstate.Blocked
}

func stateDetailsOf(s *jobstate.JobState) stateDetails {
	_, notInTime := health.Overdue(s)
	return stateDetails{
		roster:    rosterRowOf(s),
		timers:    s.Timers,
		backlog:   timerBacklog{s.UnstartedTimers(), s.Timers.WhyDueWait()},
		paused:    s.Paused,
		holds:     s.Holds,
		notInTime: notInTime,
		verdict:   verdictOf(s),
		blocked:   s.Links.Blocked(),
	}
}

func (d *stateDetails) isZero() bool { return reflect.ValueOf(d).Elem().IsZero() }

func (b *batch) storeDetails(ctx context.Context, id int64, d *stateDetails, at *model.Record) error {
	asked, aside := 0, ""
	if d.paused {
		asked = 2
	}
	if d.unreadable {
		aside = run.ReasonUnreadableState
	}
	// Shards do not list jobs with an unreadable state, so these have no aside_by.
	const update = `UPDATE jobs SET paused = (paused & 1) | ?1, aside = iif(aside_by IS NULL, ?2, aside)
		WHERE id = ?3 AND ((paused & 2) <> ?1 OR aside_by IS NULL AND aside <> ?2)`
	return cmp.Or(
		b.changeJob(ctx, at, update, asked, aside, id),
		b.storeBlocked(ctx, d.blocked, at),
		b.storeNotInTime(ctx, d.notInTime, at),
		b.storeRoster(ctx, d.roster, at),
		b.storeTimers(ctx, d.timers, at),
		b.storeVerdict(ctx, d.verdict, at),
		b.storeTimerBacklog(ctx, d.backlog, at),
		b.storeHolds(ctx, d.holds, at),
	)
}

func (b *batch) storeHolds(ctx context.Context, holds jobstate.Holds, at *model.Record) error {
	if holds.IsZero() {
		return b.changeJob(ctx, at, "DELETE FROM holds WHERE name = ?", string(at.Key))
	}
	body, err := topic.Marshal(holds)
	if err != nil {
		return err
	}
	return b.changeJob(ctx, at, "INSERT INTO holds VALUES (?1, ?2) ON CONFLICT DO UPDATE SET body = ?2 WHERE body <> ?2", string(at.Key), body)
}

func rosterRowOf(st *jobstate.JobState) model.Roster {
	return model.Roster{
		Hosts: cmp.Or(st.Roster, &jobstate.Roster{}).Hosts, Starved: st.Starved,
		Unknown: diagnosis.UnknownRuns(st.Active), Lost: admin.LostCommandsOf(st),
	}
}

func (b *batch) storeRoster(ctx context.Context, roster model.Roster, at *model.Record) error {
	if len(roster.Hosts)+len(roster.Unknown)+len(roster.Lost) == 0 && !roster.Starved {
		return b.w.Exec(ctx, "DELETE FROM rosters WHERE name = ?", string(at.Key))
	}
	return b.w.Exec(ctx, "REPLACE INTO rosters VALUES (?, ?)", string(at.Key), model.JSONText(roster))
}

func (b *batch) storeLock(ctx context.Context, name string, state *jobstate.LockState) error {
	if state == nil {
		return b.w.Exec(ctx, "DELETE FROM locks WHERE name = ?", name)
	}
	return b.w.Exec(ctx, "REPLACE INTO locks VALUES (?, ?)", name, model.JSONText(state.Queue))
}

func (b *batch) storeNotInTime(ctx context.Context, is bool, at *model.Record) error {
	if is {
		return b.changeJob(ctx, at, "INSERT OR IGNORE INTO not_in_time VALUES (?)", string(at.Key))
	}
	return b.changeJob(ctx, at, "DELETE FROM not_in_time WHERE name = ?", string(at.Key))
}

func (b *batch) storeTimers(ctx context.Context, state *jobstate.TimerState, at *model.Record) error {
	if state.NextDue().IsZero() {
		return b.w.Exec(ctx, "DELETE FROM timers WHERE job = ?", string(at.Key))
	}
	return b.w.Exec(ctx, "REPLACE INTO timers VALUES (?, ?, ?)", string(at.Key), state.Count(), model.Micros(state.Next))
}

// timerBacklog has the number of a job's fired timers that have not started, and says why its due ones wait.
type timerBacklog struct {
	unstarted int
	waits     run.Reason
}

func (b *batch) storeTimerBacklog(ctx context.Context, backlog timerBacklog, at *model.Record) error {
	if backlog == (timerBacklog{}) {
		return b.w.Exec(ctx, "DELETE FROM timer_backlogs WHERE job = ?", string(at.Key))
	}
	return b.w.Exec(ctx, "REPLACE INTO timer_backlogs VALUES (?, ?, ?)", string(at.Key), backlog.unstarted, string(backlog.waits))
}

func verdictOf(st *jobstate.JobState) model.Verdict {
	return model.Verdict{Stall: health.StallOf(st), Overdue: cmp.Or(st.Watch, &jobstate.Watch{}).Overdue}
}

func (b *batch) storeVerdict(ctx context.Context, v model.Verdict, at *model.Record) error {
	name := string(at.Key)
	if v.Stall == nil && len(v.Overdue) == 0 {
		return b.changeJob(ctx, at, "DELETE FROM verdicts WHERE name = ?", name)
	}
	for i := range v.Overdue {
		if err := b.w.storeDeadline(ctx, name, &v.Overdue[i]); err != nil {
			return err
		}
	}
	var since any
	if v.Stall != nil {
		since = model.Micros(v.Stall.Since)
	}
	const upsert = "INSERT INTO verdicts VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET since = ?2, body = ?3 WHERE body <> ?3"
	return b.changeJob(ctx, at, upsert, name, since, model.JSONText(v))
}
