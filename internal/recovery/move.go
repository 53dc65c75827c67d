package recovery

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/scheduler/export"
)

const (
	// upScheduler is the name of the scheduler in an Up.
	upScheduler = "up"
	// schedulersWait is how long the schedulers of a passive Kafka may take to end. One that
	// was killed counts as live for a minute.
	schedulersWait = 90 * time.Second
)

// Moved says what the new Kafka has got.
type Moved struct {
	// Earlier means that an earlier call had written it. Of the other fields, only TimerRequests and LeftBehind are then set.
	Earlier bool `json:"earlier"`
	Jobs    int  `json:"jobs"`
	Tokens  int  `json:"tokens"`
	Timers  int  `json:"pending_timers,omitzero"`
	// TimerRequests is the number of requests for timers that this call has forwarded.
	TimerRequests int `json:"forwarded_timer_requests,omitzero"`
	// Runs is the number of unfinished runs, including those of the next lead.
	Runs int `json:"unfinished_runs"`
	// Clusters need workers.
	Clusters []string `json:"clusters"`
	// DeadLetters is the number of open ones, at most dead.MaxTotal.
	DeadLetters int        `json:"open_dead_letters"`
	LeftBehind  LeftBehind `json:"left_behind"`
}

// move is what a move from a folder, one from a Kafka and a recovery have in common.
type move struct {
	from, to *scan.Topics
	// fromID and toID stand for the two in the headers of copied records. A move from a folder has no toID.
	fromID, toID string
	mark         string   // see ImportOptions
	topics       []string // those that from has
	mirrored     bool     // from is a mirror's copy
	// left is the record with which the jobs have left to, if they now return there.
	left *topicadmin.MoveRecord

	read   map[string]map[int32]int64 // see Copy
	starts map[int32]time.Time        // see ledgerStarts
	done   Moved
	report Report
}

// Report gets a line whenever a move begins a step or a wait. It may be nil.
type Report func(doing string)

func (r Report) say(format string, args ...any) {
	if r != nil {
		r(fmt.Sprintf(format, args...))
	}
}

func describeKafka(t *scan.Topics) string {
	return strings.Join(t.Kafka.Brokers, ",") + " (" + t.Names.Prefix + "*)"
}

// incomplete explains an error after the jobs were stopped. Without the cause's type, also an interruption is explained.
func incomplete(err error) error {
	return fmt.Errorf("%s\nThe move is not complete, and the jobs may not be running anywhere. Run this command again", err.Error())
}

func (m *move) has(name string) bool { return slices.Contains(m.topics, name) }

// counterpart returns the name that a topic of the source has on the new Kafka.
func (m *move) counterpart(name string) string {
	return m.to.Names.Prefix + strings.TrimPrefix(name, m.from.Names.Prefix)
}

func (m *move) importOptions() ImportOptions {
	return ImportOptions{Kafka: m.to.Kafka, Names: m.to.Names, Shards: m.to.Shards, Mark: m.mark}
}

func digest(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

// identify sets fromID and toID. They are the same in every move, until the topics are deleted.
func (m *move) identify(ctx context.Context) error {
	from, errFrom := metadata.LookUpOrigin(ctx, m.from.Client, m.from.Names.Events())
	to, errTo := metadata.LookUpOrigin(ctx, m.to.Client, m.to.Names.Events())
	if err := cmp.Or(errFrom, errTo); err != nil {
		return err
	}
	if m.fromID, m.toID = digest(from.String()), digest(to.String()); m.fromID == m.toID {
		return errors.New("the old and the new topics are the same; choose other --brokers, or another --prefix")
	}
	return nil
}

// write gives the new Kafka the ledger, the timers and then the jobs of a source on which nothing runs.
func (m *move) write(ctx context.Context, records []*kgo.Record, current []jobstate.JobState) error {
	m.report.say("writing the jobs, their timers and their latest runs to the new Kafka")
	if err := m.copyLedger(ctx); err != nil {
		return err
	}
	if err := m.copyTimers(ctx); err != nil {
		return err
	}
	stored, err := states.Read(ctx, m.from, "")
	if err != nil {
		return err
	}
	return m.importJobs(ctx, records, current, stored.Gaps)
}

// importJobs writes records and states in one transaction. gaps are those of the source's shards.
func (m *move) importJobs(ctx context.Context, records []*kgo.Record, states []jobstate.JobState, gaps map[int32]run.Gaps) error {
	stale, err := m.tombstones(ctx, records)
	if err != nil {
		return err
	}
	o := m.importOptions()
	o.Gaps = m.newGaps(states, gaps)
	return Import(ctx, o, append(stale, records...), states)
}

// tombstones deletes the jobs, states and tokens that a Kafka still has to which the jobs return,
// except those that records replace.
func (m *move) tombstones(ctx context.Context, records []*kgo.Record) (all []*kgo.Record, err error) {
	if m.left == nil {
		return nil, nil
	}
	replaced := map[[2]string]bool{}
	for _, r := range records {
		replaced[[2]string{r.Topic, string(r.Key)}] = true
	}
	for _, name := range []string{m.to.Names.Jobs(), m.to.Names.State(), m.to.Names.Access()} {
		present, err := latest(ctx, m.to, name, name)
		if err != nil {
			return nil, err
		}
		for _, r := range present {
			key := string(r.Key)
			if isHost := name == m.to.Names.Access() && host.IsKey(key); topic.IsJobKey(key) && !isHost && !isServerReport(r) && !replaced[[2]string{name, key}] {
				all = append(all, &kgo.Record{Topic: name, Key: r.Key})
			}
		}
	}
	return all, nil
}

func (m *move) timerCopy() *TimerCopy {
	return &TimerCopy{
		Source: m.from.Client, From: m.from.Names, FromShards: m.from.Shards, Target: m.to.Client, To: m.to.Names, ToShards: m.to.Shards,
	}
}

func (m *move) copyTimers(ctx context.Context) error {
	if !m.has(m.from.Names.TimerState()) {
		return nil
	}
	return m.timerCopy().CopyTimers(ctx)
}

func (m *move) forwardTimerRequests(ctx context.Context) (err error) {
	if m.has(m.from.Names.TimerState()) {
		m.done.TimerRequests, err = m.timerCopy().ForwardRequests(ctx)
	}
	return err
}

// activateAfter removes the passive mark of a Kafka, whose schedulers then run the due times since the jobs stopped.
func activateAfter(ctx context.Context, t *scan.Topics, stopped time.Time) error {
	if passive, err := t.Admin().Passive(ctx); err != nil || !passive {
		return err
	}
	if err := AddGap(ctx, t.Kafka, t.Names, t.Shards, export.MovingGap(stopped)); err != nil {
		return err
	}
	return t.Admin().SetPassive(ctx, false)
}

// records returns the definitions and tokens as records of the new Kafka, and counts what moves.
func (m *move) records(ctx context.Context, states []jobstate.JobState) ([]*kgo.Record, error) {
	jobs, errJobs := latest(ctx, m.from, m.from.Names.Jobs(), m.to.Names.Jobs())
	var tokens []*kgo.Record
	var errTokens error
	if m.has(m.from.Names.Access()) {
		tokens, errTokens = latest(ctx, m.from, m.from.Names.Access(), m.to.Names.Access())
	}
	tokens = slices.DeleteFunc(tokens, func(r *kgo.Record) bool { return host.IsKey(string(r.Key)) }) // their files only work with the old Kafka
	tokens = slices.DeleteFunc(tokens, isServerReport)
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
		for _, r := range health.Unfinished(&st) {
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

// latest returns the last record of each key in the topic from, for the topic to. It keeps the
// tombstones with headers, which stop a watched file from bringing its deleted job back.
func latest(ctx context.Context, t *scan.Topics, from, to string) ([]*kgo.Record, error) {
	byKey := map[string]*kgo.Record{}
	err := fetch.ReadAll(ctx, t.Kafka, from, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		if byKey[string(r.Key)] = (&kgo.Record{Topic: to, Key: r.Key, Value: r.Value, Headers: r.Headers}); len(r.Value)+len(r.Headers) == 0 {
			delete(byKey, string(r.Key))
		}
		return nil
	})
	return slices.Collect(maps.Values(byKey)), err
}

// upLeaves is how long an Up that was just restarted may still count as live.
const upLeaves = 15 * time.Second

// prepareLike is prepare for a source on a Kafka, whose clusters and number of shards new topics get.
func (m *move) prepareLike(ctx context.Context) error {
	clusters, err := m.from.Admin().Clusters(ctx)
	if err != nil {
		return err
	}
	shards, err := m.to.Admin().Shards(ctx)
	if errors.Is(err, topicadmin.ErrNoTopics) {
		shards = m.from.Shards
	}
	if m.left, err = topics.MarkedMove(ctx, m.to); err != nil {
		return err
	}
	if m.left != nil && !m.left.Done {
		return fmt.Errorf("a move from the new Kafka to %s is not complete; run that command again first", m.left.To)
	}
	if err := m.prepare(ctx, clusters, shards); err != nil {
		return err
	}
	return m.identify(ctx)
}

// prepare makes the topics of the new Kafka, and returns when it is passive and has neither
// jobs nor working schedulers. It marks no Kafka that has jobs.
func (m *move) prepare(ctx context.Context, clusters []string, shards int32) (err error) {
	m.report.say("preparing the topics of the new Kafka")
	to := m.to.Admin()
	if _, err := to.EnsureTopics(ctx, clusters, shards, topicadmin.EnsureOptions{Timers: m.has(m.from.Names.Timers())}); err != nil {
		return fmt.Errorf("creating the topics: %w", err)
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
	if err := m.awaitNoScheduler(ctx, m.to, "new"); err != nil {
		return err
	}
	return m.checkEmpty(ctx)
}

// liveScheduler returns the name of a scheduler that works on the topics, or "".
func liveScheduler(ctx context.Context, t *scan.Topics) (string, error) {
	roster, err := members.Read(ctx, t, members.Filter{})
	for _, l := range roster.Members {
		if l.Role == member.RoleScheduler && l.Status == member.StatusLive {
			return l.ID, nil
		}
	}
	return "", err
}

var errStillScheduling = errors.New("although that Kafka is marked passive. Stop the scheduler")

// awaitNoScheduler waits until the schedulers of a passive Kafka have ended. which is "old" or "new".
func (m *move) awaitNoScheduler(ctx context.Context, t *scan.Topics, which string) error {
	reported := ""
	for began := time.Now(); ; {
		name, err := liveScheduler(ctx, t)
		if name != "" && name != reported {
			reported = name
			m.report.say("waiting for scheduler %s on the %s Kafka to stop scheduling", name, which)
		}
		switch {
		case name == "":
			return err
		case name == upScheduler && time.Since(began) > upLeaves:
			return errors.New(`the new Kafka is served by a "belfry up", which only checks the passive mark at startup. ` +
				"Restart it, run this command again, and then restart it once more")
		case time.Since(began) > schedulersWait:
			return fmt.Errorf("scheduler %s is active on the %s Kafka %w", name, which, errStillScheduling)
		case !clock.Sleep(ctx, time.Second):
			return ctx.Err()
		}
	}
}

// checkEmpty refuses a Kafka with jobs, unless a move has taken them away.
func (m *move) checkEmpty(ctx context.Context) error {
	definitions, err := jobs.Definitions(ctx, m.to)
	if err == nil && len(definitions) > 0 && m.left == nil {
		err = fmt.Errorf("the new Kafka already has jobs (%d); delete them, or choose another --prefix", len(definitions))
	}
	return err
}

// isServerReport reports whether a record of the access topic is a server's, and no token.
func isServerReport(r *kgo.Record) bool {
	return bytes.HasPrefix(r.Key, []byte(run.DeliveryKeyPrefix)) || bytes.HasPrefix(r.Key, []byte(run.HookReportKeyPrefix)) ||
		bytes.HasPrefix(r.Key, []byte(expiry.ReportKeyPrefix)) || bytes.HasPrefix(r.Key, []byte(member.PartsKeyPrefix))
}
