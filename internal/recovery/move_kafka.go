package recovery

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/scheduler/export"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
)

// MoveKafka is like Move for an installation on a Kafka, whose members may be running. Commands have the
// time drain to end. The jobs stand still only from the passive mark to the activation, and the due
// times in between run afterwards.
func MoveKafka(ctx context.Context, from, to *scan.Topics, drain time.Duration, report Report) (Moved, error) {
	m := &kafkaMove{move: move{from: from, to: to, report: report}, drain: drain}
	err := m.run(ctx)
	if err != nil && m.record != nil && !m.record.Done {
		return m.done, incomplete(err)
	}
	if err == nil {
		err = m.copyOutput(ctx)
	}
	return m.done, err
}

// kafkaMove is one call of MoveKafka. The passive mark of the old Kafka holds its record, which so ends
// with that mark.
type kafkaMove struct {
	move
	drain  time.Duration
	record *topicadmin.MoveRecord // nil until the old Kafka is marked
}

func (m *kafkaMove) writeRecord(ctx context.Context) error {
	value, err := json.Marshal(m.record)
	if err != nil {
		return err
	}
	return m.from.Admin().SetPassiveNote(ctx, m.from.Kafka, value)
}

func (m *kafkaMove) run(ctx context.Context) error {
	checkOriginal := func(ctx context.Context) error { return owner.CheckOriginal(ctx, m.from.Client, m.from.Names) }
	for _, step := range []func(context.Context) error{m.survey, m.identify, checkOriginal, m.resume} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if !m.done.Earlier {
		if err := m.copy(ctx); err != nil {
			return err
		}
	}
	if err := m.forwardTimerRequests(ctx); err != nil || m.record.Done {
		return err
	}
	m.report.say("activating the new Kafka")
	var report ResetReport
	reset := ResetOptions{Kafka: m.from.Kafka, Names: m.from.Names, Cause: CauseMoved, Now: time.Now().UTC(), OnlyStates: true}
	if err := Reset(ctx, reset, &report); err != nil {
		return err
	}
	if err := activateAfter(ctx, m.to, m.record.AwaySince); err != nil {
		return err
	}
	m.done.LeftBehind.Requests, m.record.Done = report.Requests, true
	return m.writeRecord(ctx)
}

// passiveOff returns the command that lets the old Kafka go on.
func (m *kafkaMove) passiveOff() string {
	return "belfry passive off " + diagnosis.Flags(m.from.Kafka.Brokers, m.from.Names.Prefix)
}

// resume checks that an earlier move had the same destination, and finds out whether it has written the jobs.
func (m *kafkaMove) resume(ctx context.Context) error {
	record, err := topics.MarkedMove(ctx, m.from)
	if err != nil || record == nil {
		return err
	}
	if record.TopicID != m.toID {
		return fmt.Errorf(`the jobs were already moved to another Kafka, %s. Move them from there instead. Only if they will never run there again, run "%s" and try again`, record.To, m.passiveOff())
	}
	m.record, m.mark, m.done.Earlier = record, record.Mark, record.Done
	if m.to.Shards, err = m.to.Admin().Shards(ctx); err == nil && !record.Done {
		m.done.Earlier, err = Imported(ctx, m.importOptions())
	}
	return err
}

// copy writes the jobs to the new Kafka. It copies most of the ledger while they still run on the old one.
func (m *kafkaMove) copy(ctx context.Context) error {
	if name, err := liveScheduler(ctx, m.from); err != nil || name == upScheduler {
		return cmp.Or(err, errors.New(`a "belfry up" serves the old Kafka; stop it, and move its data folder with --dir`))
	}
	for _, step := range []func(context.Context) error{m.prepareLike, m.countDeadLetters, m.copyAhead, m.awaitCommands} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	states, err := m.stop(ctx)
	if err != nil {
		return err
	}
	records, err := m.records(ctx, states)
	if err != nil {
		return err
	}
	return m.write(ctx, records, states)
}

func (m *kafkaMove) copyAhead(ctx context.Context) error {
	m.report.say("copying past runs, dead letters and the audit log")
	return m.copyLedger(ctx)
}

// awaitCommands waits for the commands that run now, so that a long one does not hold up all other jobs.
func (m *kafkaMove) awaitCommands(ctx context.Context) error {
	if passive, err := m.from.Admin().Passive(ctx); err != nil || passive {
		return err
	}
	reported := ""
	for began := time.Now(); ; {
		stored, err := states.Read(ctx, m.from, "")
		running := ""
		for _, name := range slices.Sorted(maps.Keys(stored.Jobs)) { // so that each look names the same run
			st := stored.Jobs[name]
			if i := slices.IndexFunc(st.Active, func(a jobstate.Active) bool { return a.WithWorker() && a.Running() && a.Started.Before(began) }); i >= 0 {
				running = fmt.Sprintf("run %s of %s", st.Active[i].ID, name)
			}
		}
		if running != "" && running != reported {
			reported = running
			m.report.say("waiting for %s to end (--drain %s). Other jobs continue meanwhile", running, m.drain)
		}
		switch {
		case err != nil || running == "":
			return err
		case time.Since(began) > m.drain:
			return fmt.Errorf("%s is still running, so the jobs stay on the old Kafka; let it end, cancel it, or raise --drain", running)
		case !clock.Sleep(ctx, time.Second):
			return ctx.Err()
		}
	}
}

// stop marks the old Kafka, and returns the states once nothing runs there. If something does not end,
// it takes the mark back that it has set.
func (m *kafkaMove) stop(ctx context.Context) (states []jobstate.JobState, err error) {
	wasPassive, err := m.from.Admin().Passive(ctx)
	if err != nil {
		return nil, err
	}
	m.report.say("putting the old Kafka on standby. No new runs start until the move is complete")
	if m.record == nil {
		m.record = &topicadmin.MoveRecord{To: describeKafka(m.to), TopicID: m.toID, Mark: rand.Text(), AwaySince: time.Now().UTC()}
		m.mark = m.record.Mark
		if err := m.writeRecord(ctx); err != nil {
			return nil, err
		}
	}
	since := m.record.AwaySince
	if err = m.awaitNoScheduler(ctx, m.from, "old"); err == nil {
		states, err = m.drainWhileWorkersLive(ctx, since)
	}
	if stuck := errors.Is(err, export.ErrHeld) || errors.Is(err, errStillScheduling); !stuck {
		return states, err
	} else if wasPassive {
		return nil, fmt.Errorf(`%w; if it does not end, run "%s"`, err, m.passiveOff())
	}
	if failed := activateAfter(ctx, m.from, since); failed != nil {
		return nil, errors.Join(err, failed)
	}
	m.record = nil
	return nil, fmt.Errorf("%w\nThe move was aborted, and the old Kafka is active again. Start its schedulers if nothing restarts them", err)
}
