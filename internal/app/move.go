package app

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/scheduler"
)

const (
	// moveFile is the file in the data folder that contains a moveRecord.
	moveFile = "MOVED"
	// schedulersWait is how long the schedulers of the new Kafka may take to end. One that
	// was killed counts as live for a minute.
	schedulersWait = 90 * time.Second
)

// moveRecord says where the jobs of a data folder are moving or have moved.
type moveRecord struct {
	To      string `json:"to"`       // the brokers and the prefix, for people
	TopicID string `json:"topic_id"` // of the jobs topic there
	Mark    string `json:"mark"`     // see scheduler.ImportOptions
	Done    bool   `json:"done"`     // the jobs run there
	// OutputLeft says that the output of runs has yet to be copied.
	OutputLeft bool `json:"output_left,omitzero"`
	// AwaySince is when the jobs left. It is zero once they are back.
	AwaySince time.Time `json:"away_since,omitzero"`
}

// readMove returns the record of a data folder, or nil if no move has begun.
func readMove(dir string) (*moveRecord, error) {
	path := filepath.Join(dir, moveFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var m moveRecord
	if err == nil {
		err = json.Unmarshal(raw, &m)
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	return &m, nil
}

func (m *moveRecord) write(dir string) error {
	path := filepath.Join(dir, moveFile)
	f, remove, err := partial(path)
	if err != nil {
		return err
	}
	defer remove()
	if err := json.MarshalWrite(f, m); err != nil {
		return err
	}
	return publish(f, path)
}

// Moved says what the new Kafka has got.
type Moved struct {
	// Earlier means that an earlier call had written it. Of the other fields, only LeftBehind is then set.
	Earlier bool `json:"earlier"`
	Jobs    int  `json:"jobs"`
	Tokens  int  `json:"tokens"`
	Timers  int  `json:"pending_timers,omitzero"`
	// Runs is the number of unfinished runs, including those of the next lead.
	Runs int `json:"unfinished_runs"`
	// Clusters need workers.
	Clusters []string `json:"clusters"`
	// DeadLetters is the number of open ones, at most admin.MaxTotal.
	DeadLetters int        `json:"open_dead_letters"`
	LeftBehind  LeftBehind `json:"left_behind"`
}

// Move moves the jobs of a stopped Up, with their states, their past and the tokens, to the Kafka of to,
// whose Shards it sets. After an error or an interruption it can be repeated.
//
// Jobs never run in both places: both are marked passive, the ledger is copied, one transaction writes
// the jobs, those in the folder are paused, and only then the new Kafka becomes active.
func Move(ctx context.Context, dir string, to *query.Topics) (done Moved, err error) {
	if err := broker.CheckFolder(dir); err != nil {
		return done, err
	}
	b, err := broker.Start(ctx, broker.Options{Dir: dir})
	if errors.Is(err, broker.ErrInUse) {
		return done, fmt.Errorf("stop \"belfry up\" first: %w", err)
	}
	if err != nil {
		return done, err
	}
	defer func() { err = errors.Join(err, b.Close()) }()
	m := &move{dir: dir, from: &query.Topics{Kafka: optionsFor(b), Names: to.Names}, to: to}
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
	if m.record, err = readMove(dir); err != nil {
		return done, err
	}
	if err = m.run(ctx); err != nil && m.begun {
		// Without the cause's type, also an interruption is explained.
		err = fmt.Errorf("%s\nThe move is not complete, and the jobs may run nowhere; run this command again", err.Error())
	}
	if err == nil && m.record.OutputLeft {
		if err = m.copyOutput(ctx); err != nil {
			err = fmt.Errorf("%s\nThe jobs run on the new Kafka, but some of their old logs are missing there; run this command again", err.Error())
		}
	}
	return m.done, err
}

// move is one call of Move.
type move struct {
	dir      string
	from, to *query.Topics
	record   *moveRecord        // nil if there is none yet
	begun    bool               // the folder is passive because of an incomplete move
	gaps     map[int32]run.Gaps // by the shard on the new Kafka
	done     Moved
}

func adminOf(t *query.Topics) *kafka.Admin { return kafka.NewAdmin(t.Client, t.Names) }

func (m *move) run(ctx context.Context) (err error) {
	if err := m.survey(ctx); err != nil {
		return err
	}
	if m.record != nil {
		if m.done.Earlier, err = m.resume(ctx); err != nil || m.record.Done {
			return err
		}
	}
	if !m.done.Earlier {
		if err := m.copy(ctx); err != nil {
			return err
		}
	}
	// The pauses also hold for releases whose Up ignores the passive mark.
	reset := scheduler.ResetOptions{Kafka: m.from.Kafka, Names: m.from.Names, Cause: scheduler.Moved, Now: time.Now().UTC()}
	if err := scheduler.Reset(ctx, reset, &scheduler.ResetReport{}); err != nil {
		return err
	}
	for _, cluster := range m.done.Clusters {
		if err := removeUpWorker(ctx, m.to, cluster); err != nil {
			return err
		}
	}
	if err := adminOf(m.to).SetPassive(ctx, false); err != nil {
		return err
	}
	m.record.Done = true
	return m.record.write(m.dir)
}

// topicID returns the ID of the jobs topic on the new Kafka. It is zero if there is no such topic,
// and before Kafka 2.8.
func (m *move) topicID(ctx context.Context) (string, error) {
	details, err := kadm.NewClient(m.to.Client).ListTopics(ctx, m.to.Names.Jobs())
	return details[m.to.Names.Jobs()].ID.String(), err
}

// resume checks that an earlier move had the same destination, and reports whether it has written the jobs.
func (m *move) resume(ctx context.Context) (written bool, err error) {
	id, err := m.topicID(ctx)
	if err != nil {
		return false, err
	}
	if id != m.record.TopicID {
		return false, fmt.Errorf("the jobs of %s were moved to %s, which is not this Kafka; if they do not run there and never will, delete %s",
			m.dir, m.record.To, filepath.Join(m.dir, moveFile))
	}
	if m.record.Done {
		return true, nil
	}
	if m.begun, err = adminOf(m.from).Passive(ctx); err != nil {
		return false, err
	}
	if written, err = scheduler.Imported(ctx, m.importOptions()); err == nil && written && !m.begun {
		err = fmt.Errorf("%s was made active after its jobs were written to %s, where they would repeat what has run since; "+
			"delete %s and move to new topics", m.dir, m.record.To, filepath.Join(m.dir, moveFile))
	}
	return written, err
}

func (m *move) importOptions() scheduler.ImportOptions {
	return scheduler.ImportOptions{Kafka: m.to.Kafka, Names: m.to.Names, Shards: m.to.Shards, Mark: m.record.Mark, Gaps: m.gaps}
}

// copy writes the jobs to the new Kafka. It marks the folder only after all checks, so that a
// refused move leaves an Up that can be started again.
func (m *move) copy(ctx context.Context) error {
	began := time.Now().UTC()
	states, err := scheduler.Export(ctx, m.from.Kafka, m.from.Names)
	if errors.Is(err, scheduler.ErrHeld) {
		return fmt.Errorf("%w\nStart \"belfry up\", wait until the run has ended, and stop it with Ctrl-C or SIGTERM", err)
	}
	if err != nil {
		return err
	}
	records, err := m.records(ctx, states)
	if err != nil {
		return err
	}
	used, err := m.usedClusters(ctx)
	if err != nil {
		return err
	}
	if err := m.prepare(ctx, slices.Concat(used, m.done.Clusters)); err != nil {
		return err
	}
	for _, r := range records {
		if r.Topic == m.to.Names.Jobs() {
			r.Partition = topic.Partition(string(r.Key), m.to.Shards)
		}
	}
	if m.record == nil {
		m.record = &moveRecord{To: strings.Join(m.to.Kafka.Brokers, ",") + " (" + m.to.Names.Prefix + "*)", Mark: rand.Text()}
	}
	m.record.OutputLeft, m.record.AwaySince = true, began
	if m.record.TopicID, err = m.topicID(ctx); err != nil {
		return err
	}
	if err := m.record.write(m.dir); err != nil {
		return err
	}
	m.begun = true
	if err := adminOf(m.from).SetPassive(ctx, true); err != nil {
		return err
	}
	if err := m.copyLedger(ctx, used); err != nil {
		return err
	}
	if err := scheduler.CopyTimers(ctx, m.from.Kafka, m.from.Names, m.importOptions()); err != nil {
		return err
	}
	return scheduler.Import(ctx, m.importOptions(), records, states)
}

// records returns the definitions and tokens as records of the new Kafka, and counts what moves.
func (m *move) records(ctx context.Context, states []jobstate.JobState) ([]*kgo.Record, error) {
	jobs, errJobs := m.latest(ctx, m.from.Names.Jobs(), m.to.Names.Jobs())
	tokens, errTokens := m.latest(ctx, m.from.Names.Access(), m.to.Names.Access())
	tokens = slices.DeleteFunc(tokens, func(r *kgo.Record) bool { return host.IsKey(string(r.Key)) }) // their files only work with up
	clusters := map[string]bool{}
	m.done.Jobs = 0
	for _, r := range jobs {
		if len(r.Value) > 0 {
			m.done.Jobs++
		}
		if j, err := topic.DecodeJob(r.Value); err == nil {
			clusters[j.Job.Cluster] = true
		}
	}
	for _, st := range states {
		m.done.Timers += st.Timers.Count()
		for _, r := range admin.Unfinished(&st) {
			if !r.IsChild() {
				m.done.Runs++
			}
		}
	}
	for _, r := range tokens {
		if !strings.HasPrefix(string(r.Key), "~") { // otherwise it ends a session
			m.done.Tokens++
		}
	}
	m.done.Clusters = slices.Sorted(maps.Keys(clusters))
	return append(jobs, tokens...), errors.Join(errJobs, errTokens)
}

// latest returns the last record of each key in a topic of the folder, for the topic to. It keeps the
// tombstones with headers, which stop a watched file from bringing its deleted job back.
func (m *move) latest(ctx context.Context, from, to string) ([]*kgo.Record, error) {
	byKey := map[string]*kgo.Record{}
	err := kafka.ReadAll(ctx, m.from.Kafka, from, nil, kafka.ReadCommitted, func(r *kgo.Record) error {
		if byKey[string(r.Key)] = (&kgo.Record{Topic: to, Key: r.Key, Value: r.Value, Headers: r.Headers}); len(r.Value)+len(r.Headers) == 0 {
			delete(byKey, string(r.Key))
		}
		return nil
	})
	return slices.Collect(maps.Values(byKey)), err
}

// upLeaves is how long an Up that was just restarted may still count as live.
const upLeaves = 15 * time.Second

// prepare makes the topics of the new Kafka, and returns when it is passive and has neither
// jobs nor working schedulers. It marks no Kafka that has jobs.
func (m *move) prepare(ctx context.Context, clusters []string) (err error) {
	to := adminOf(m.to)
	if _, err := to.EnsureTopics(ctx, clusters, 0, kafka.EnsureOptions{}); err != nil {
		return fmt.Errorf("making the topics: %w", err)
	}
	if m.to.Shards, err = to.Shards(ctx); err != nil {
		return err
	}
	if err := m.checkEmpty(ctx); err != nil {
		return err
	}
	if err := to.SetPassive(ctx, true); err != nil {
		return err
	}
	for limit := time.Now().Add(schedulersWait); ; {
		roster, err := m.to.Members(ctx, admin.MemberFilter{})
		if err != nil {
			return err
		}
		at := slices.IndexFunc(roster.Members, func(l member.Listed) bool {
			return l.Role == member.RoleScheduler && l.Status == member.StatusLive
		})
		if at < 0 {
			return m.checkEmpty(ctx)
		}
		if roster.Members[at].ID == "up" && time.Until(limit) < schedulersWait-upLeaves {
			return errors.New(`a "belfry up" serves the new Kafka, and only notices at its start that this is now passive; restart it, run this command again, and then restart it once more`)
		}
		if time.Now().After(limit) {
			return fmt.Errorf("scheduler %s works on the new Kafka although that is marked passive; stop it", roster.Members[at].ID)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

func (m *move) checkEmpty(ctx context.Context) error {
	jobs, err := m.to.Definitions(ctx)
	if err == nil && len(jobs) > 0 {
		err = fmt.Errorf("the new Kafka already has jobs (%d); delete them, or choose another --prefix", len(jobs))
	}
	return err
}
