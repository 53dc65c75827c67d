package recovery

import (
	"context"
	"crypto/rand"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/scheduler/export"
)

// moveFile is the file in the data folder that contains a topicadmin.MoveRecord.
const moveFile = "MOVED"

// ReadMove returns the record of a data folder, or nil if no move has begun.
func ReadMove(dir string) (*topicadmin.MoveRecord, error) {
	path := filepath.Join(dir, moveFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var m topicadmin.MoveRecord
	if err == nil {
		err = json.Unmarshal(raw, &m)
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	return &m, nil
}

func writeMove(m *topicadmin.MoveRecord, dir string) error {
	path := filepath.Join(dir, moveFile)
	f, remove, err := newPartial(path)
	if err != nil {
		return err
	}
	defer remove()
	if err := json.MarshalWrite(f, m); err != nil {
		return err
	}
	return publish(f, path)
}

// Move moves the jobs of a stopped Up, with their states, their past and the tokens, to the Kafka of to,
// whose Shards it sets. After an error or an interruption it can be repeated.
//
// Jobs never run in both places: both are marked passive, the ledger is copied, one transaction writes
// the jobs, those in the folder are paused, and only then the new Kafka becomes active.
func Move(ctx context.Context, dir string, to *scan.Topics, report Report) (done Moved, err error) {
	if err := disk.CheckFolder(dir); err != nil {
		return done, err
	}
	b, err := broker.Start(ctx, broker.Options{Dir: dir})
	if errors.Is(err, disk.ErrInUse) {
		return done, fmt.Errorf("stop \"belfry up\" first: %w", err)
	}
	if err != nil {
		return done, err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	m := &folderMove{dir: dir, move: move{from: &scan.Topics{Kafka: OptionsFor(b), Names: to.Names}, to: to, report: report}}
	var all []topic.Names
	if m.from.Client, all, err = openInstallations(ctx, m.from.Kafka); err != nil {
		return done, err
	}
	defer m.from.Client.Close()
	if len(all) == 1 {
		m.from.Names = all[0]
	} else if !slices.Contains(all, to.Names) {
		return done, fmt.Errorf("%s has no topics with the prefix %s; check --prefix", dir, to.Names.Prefix)
	}
	if m.record, err = ReadMove(dir); err != nil {
		return done, err
	}
	if err = m.run(ctx); err != nil && m.begun {
		err = incomplete(err)
	}
	if err == nil && m.record.OutputLeft {
		if err = m.copyOutput(ctx); err == nil {
			m.record.OutputLeft = false
			err = writeMove(m.record, dir)
		}
	}
	return m.done, err
}

// folderMove is one call of Move.
type folderMove struct {
	move
	dir    string
	record *topicadmin.MoveRecord // nil if there is none yet
	begun  bool                   // the folder is passive because of an incomplete move
}

func (m *folderMove) run(ctx context.Context) (err error) {
	// A folder of an earlier release may lack some topics.
	if _, err = m.from.Admin().EnsureTopics(ctx, nil, 0, topicadmin.EnsureOptions{}); err != nil {
		return err
	}
	if err := m.survey(ctx); err != nil {
		return err
	}
	if m.done.LeftBehind.Topics, m.done.LeftBehind.Groups, err = foreign(ctx, m.from.Client, m.from.Names); err != nil {
		return err
	}
	if m.record != nil {
		m.mark, m.fromID = m.record.Mark, m.record.Mark
		if m.done.Earlier, err = m.resume(ctx); err != nil || m.record.Done {
			return err
		}
	}
	if !m.done.Earlier {
		if err := m.copy(ctx); err != nil {
			return err
		}
	}
	if err := m.forwardTimerRequests(ctx); err != nil {
		return err
	}
	m.report.say("activating the new Kafka")
	// The pauses also hold for releases whose Up ignores the passive mark.
	reset := ResetOptions{Kafka: m.from.Kafka, Names: m.from.Names, Cause: CauseMoved, Now: time.Now().UTC()}
	if err := Reset(ctx, reset, &ResetReport{}); err != nil {
		return err
	}
	if err := m.noteMoved(ctx); err != nil {
		return err
	}
	if err := m.to.Admin().SetPassive(ctx, false); err != nil {
		return err
	}
	m.record.Done = true
	return writeMove(m.record, m.dir)
}

// noteMoved tells the commands that reach the folder's broker that their changes would stay behind.
func (m *folderMove) noteMoved(ctx context.Context) error {
	note, err := json.Marshal(topicadmin.MoveRecord{To: m.record.To, Done: true, Folder: true})
	if err != nil {
		return err
	}
	return m.from.Admin().SetPassiveNote(ctx, m.from.Kafka, note)
}

// topicID returns the ID of the jobs topic on the new Kafka. It is zero if there is no such topic,
// and before Kafka 2.8.
func (m *folderMove) topicID(ctx context.Context) (string, error) {
	details, err := kadm.NewClient(m.to.Client).ListTopics(ctx, m.to.Names.Jobs())
	return details[m.to.Names.Jobs()].ID.String(), err
}

// resume checks that an earlier move had the same destination, and reports whether it has written the jobs.
func (m *folderMove) resume(ctx context.Context) (written bool, err error) {
	id, err := m.topicID(ctx)
	if err != nil {
		return false, err
	}
	if id != m.record.TopicID {
		return false, fmt.Errorf("the jobs of %s were already moved to another Kafka, %s. If you are sure that they will never run on that Kafka, delete %s and try again",
			m.dir, m.record.To, filepath.Join(m.dir, moveFile))
	}
	if m.record.Done {
		return true, nil
	}
	if m.begun, err = m.from.Admin().Passive(ctx); err != nil {
		return false, err
	}
	if written, err = Imported(ctx, m.importOptions()); err == nil && written && !m.begun {
		err = fmt.Errorf("%s was made active after its jobs were written to %s, where they would repeat what has run since; "+
			"delete %s and move to new topics", m.dir, m.record.To, filepath.Join(m.dir, moveFile))
	}
	return written, err
}

// copy writes the jobs to the new Kafka. It marks the folder only after all checks, so that a
// refused move leaves an Up that can be started again.
func (m *folderMove) copy(ctx context.Context) error {
	began := time.Now().UTC()
	states, err := export.States(ctx, m.from.Kafka, m.from.Names)
	if errors.Is(err, export.ErrHeld) {
		return fmt.Errorf("%w\nStart \"belfry up\", wait until the run has ended, and stop it with Ctrl-C or SIGTERM", err)
	}
	if err != nil {
		return err
	}
	removeUpWorkers(states, began)
	records, err := m.records(ctx, states)
	if err != nil {
		return err
	}
	used, err := m.usedClusters(ctx)
	if err != nil {
		return err
	}
	if err := m.prepare(ctx, slices.Concat(used, m.done.Clusters), 0); err != nil {
		return err
	}
	if m.record == nil {
		m.record = &topicadmin.MoveRecord{To: describeKafka(m.to), Mark: rand.Text()}
		m.mark, m.fromID = m.record.Mark, m.record.Mark
	}
	m.record.OutputLeft, m.record.AwaySince = true, began
	if m.record.TopicID, err = m.topicID(ctx); err != nil {
		return err
	}
	if err := writeMove(m.record, m.dir); err != nil {
		return err
	}
	m.begun = true
	if err := m.from.Admin().SetPassive(ctx, true); err != nil {
		return err
	}
	if err := m.countDeadLetters(ctx); err != nil {
		return err
	}
	return m.write(ctx, records, states)
}

// NoteReturn records once that the jobs of a folder that is active again have run elsewhere since their move.
func NoteReturn(ctx context.Context, dir string, t *scan.Topics) error {
	m, err := ReadMove(dir)
	if err != nil || m == nil || m.AwaySince.IsZero() {
		return err
	}
	if err := AddGap(ctx, t.Kafka, t.Names, t.Shards, run.Gap{From: m.AwaySince, To: time.Now().UTC(), Reason: run.ReasonMoved}); err != nil {
		return err
	}
	m.AwaySince = time.Time{}
	return writeMove(m, dir)
}

// removeUpWorkers keeps the jobs with each from waiting for the workers of an Up. Those have ended, so their
// removal is complete, and a worker with such a name on the new Kafka counts at once.
func removeUpWorkers(states []jobstate.JobState, now time.Time) {
	for i := range states {
		if st := &states[i]; st.Roster != nil {
			st.ChangeHost("up-"+st.Roster.Cluster, func(h *jobstate.Host) { h.Removed = now.Add(-shard.RemovalTakes) })
		}
	}
}
