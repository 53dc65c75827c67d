package direct_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/chains"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// world is a broker with topics.
type world struct {
	broker *kfake.Cluster
	*scan.Topics
	t *testing.T
}

func newWorld(t *testing.T) *world {
	t.Helper()
	broker, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	w := &world{t: t, broker: broker, Topics: &scan.Topics{
		Kafka: kafka.Options{Brokers: broker.ListenAddrs()},
		Names: topic.Names{Prefix: topic.DefaultPrefix}, Shards: 4,
	}}
	w.Client, err = w.Kafka.Client()
	require.NoError(t, err)
	t.Cleanup(w.Client.Close)
	_, err = topicadmin.NewAdmin(w.Client, w.Names).EnsureTopics(t.Context(), nil, w.Shards, topicadmin.EnsureOptions{})
	require.NoError(t, err)
	return w
}

// mutator returns a new Mutator, as another server or command would have it.
func (w *world) mutator() *direct.Writers {
	return direct.NewWriters(direct.WriterOptions{Topics: w.Topics})
}

// audits returns all audit records in order.
func (w *world) audits() []audit.Record {
	w.t.Helper()
	var all []audit.Record
	require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.Kafka, w.Names.Audit(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		a, err := topic.DecodeAudit(r.Value)
		require.NoError(w.t, err)
		require.Equal(w.t, a.Key(), string(r.Key))
		all = append(all, a)
		return nil
	}))
	return all
}

// requests returns all requests in order.
func (w *world) requests() []run.Request {
	w.t.Helper()
	var all []run.Request
	require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.Kafka, w.Names.Commands(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		q, err := topic.DecodeRequest(r.Value)
		require.NoError(w.t, err)
		require.Equal(w.t, topic.Partition(q.Job, w.Shards), r.Partition)
		all = append(all, q)
		return nil
	}))
	return all
}

func editor(name string) access.Principal {
	return access.Principal{Name: name, Role: access.Editor, Via: access.API, From: "192.0.2.7"}
}

func backup() job.Job {
	return job.Job{Name: "backup", Schedule: "@daily", Cluster: "cluster-a", Action: job.Action{Command: []string{"true"}, Env: map[string]string{"KEY": "s3cret"}}}
}

func TestAJobIsPutByWhoSawIt(t *testing.T) {
	w := newWorld(t)
	s, ann := w.mutator(), editor("ann")

	made, err := s.As(ann).PutJob(t.Context(), backup(), edits.NoVersion)
	require.NoError(t, err)
	require.True(t, made.Created)

	changed := backup()
	changed.Schedule, changed.Env = "@hourly", map[string]string{"KEY": "an0ther", "PLAIN": "x"}
	put, err := s.As(ann).PutJob(t.Context(), changed, made.Version)
	require.NoError(t, err)
	require.False(t, put.Created)
	require.ElementsMatch(t, []string{"schedule", "env"}, put.Fields)

	var stale *edits.VersionError
	_, err = s.As(editor("bob")).PutJob(t.Context(), backup(), made.Version)
	require.ErrorAs(t, err, &stale)
	require.Equal(t, put.Version, stale.Current)
	require.Equal(t, "ann", stale.By)
	_, err = s.As(editor("bob")).PutJob(t.Context(), backup(), edits.NoVersion)
	require.ErrorContains(t, err, "job backup already exists")

	same, err := s.As(ann).PutJob(t.Context(), changed, edits.AnyVersion)
	require.NoError(t, err)
	require.Equal(t, put.Version, same.Version)
	require.Len(t, w.audits(), 2, "what is current already is no change")

	require.ErrorAs(t, s.As(ann).DeleteJob(t.Context(), "backup", made.Version, nil), &stale)
	require.NoError(t, s.As(ann).DeleteJob(t.Context(), "backup", put.Version, nil))
	require.ErrorAs(t, s.As(ann).DeleteJob(t.Context(), "backup", edits.AnyVersion, nil), new(*jobs.NotFoundError))
	_, err = s.As(ann).PutJob(t.Context(), backup(), put.Version)
	require.ErrorContains(t, err, "no longer exists")

	all := w.audits()
	require.Len(t, all, 3)
	require.Equal(t, []audit.Action{audit.JobPut, audit.JobPut, audit.JobDelete}, []audit.Action{all[0].Action, all[1].Action, all[2].Action})
	require.Empty(t, all[0].Before)
	require.Contains(t, string(all[1].Before), `"@daily"`)
	require.Contains(t, string(all[1].After), `"@hourly"`)
	require.Empty(t, all[2].After)
	for _, a := range all {
		require.Equal(t, "ann", a.By)
		require.Equal(t, access.API, a.Via)
		require.Equal(t, "192.0.2.7", a.From)
		require.NotContains(t, string(a.Before)+string(a.After), "s3cret")
		require.NotContains(t, string(a.Before)+string(a.After), "an0ther")
	}
	require.Contains(t, string(all[1].After), `"KEY":"(hidden, changed)"`)
}

// TestOneOfManyEditorsWins lets editors on several servers change the same
// version at the same time. Exactly one of them must succeed, and its edit must
// be the current version.
func TestOneOfManyEditorsWins(t *testing.T) {
	w := newWorld(t)
	made, err := w.mutator().As(editor("ann")).PutJob(t.Context(), backup(), edits.NoVersion)
	require.NoError(t, err)
	const editors = 6
	won := make(chan string, editors)
	var all sync.WaitGroup
	for i := range editors {
		all.Go(func() {
			j := backup()
			j.Description = fmt.Sprint("by ", i)
			put, err := w.mutator().As(editor(fmt.Sprint("editor-", i))).PutJob(t.Context(), j, made.Version)
			if err == nil {
				won <- put.Version
				return
			}
			require.ErrorAs(t, err, new(*edits.VersionError))
		})
	}
	all.Wait()
	close(won)
	require.Len(t, won, 1)
	current, err := direct.NewReader(w.Topics).Job(t.Context(), "backup")
	require.NoError(t, err)
	require.Equal(t, <-won, current.Job.Digest())
	require.Len(t, w.audits(), 2)
}

func TestAJobThatIsNotValidIsRefused(t *testing.T) {
	w := newWorld(t)
	j := backup()
	j.Schedule, j.Overlap = "61 * * * *", "sometimes"
	_, err := w.mutator().As(editor("ann")).PutJob(t.Context(), j, edits.AnyVersion)
	var invalid *change.InvalidError
	require.ErrorAs(t, err, &invalid)
	var fields []string
	for _, p := range invalid.Problems {
		fields = append(fields, p.Field)
	}
	require.ElementsMatch(t, []string{"schedule", "overlap"}, fields)
	require.Empty(t, w.audits())
}

// TestOnlyWhoMay checks that every function checks the role and the scope, and
// writes nothing if they do not suffice.
func TestOnlyWhoMay(t *testing.T) {
	w := newWorld(t)
	s := w.mutator()
	j := backup()
	j.Labels = map[string]string{"team": "db"}
	_, err := s.As(editor("ann")).PutJob(t.Context(), j, edits.AnyVersion)
	require.NoError(t, err)

	limited := func(role access.Role, scope access.Scope) access.Principal {
		return access.Principal{Name: "eve", Role: role, Scope: scope}
	}
	elsewhere := []access.Scope{
		{Clusters: []string{"cluster-b"}},
		{Labels: map[string]string{"team": "web"}},
		{Clusters: []string{"cluster-a"}, Labels: map[string]string{"owner": "db"}},
	}
	stolen := j
	stolen.Labels = map[string]string{"team": "web"}
	acts := map[string]struct {
		needs access.Role
		do    func(access.Principal) error
	}{
		"put": {access.Editor, func(p access.Principal) error {
			_, err := s.As(p).PutJob(t.Context(), j, edits.AnyVersion)
			return err
		}},
		"delete": {access.Editor, func(p access.Principal) error { return s.As(p).DeleteJob(t.Context(), "backup", edits.AnyVersion, nil) }},
		"apply": {access.Editor, func(p access.Principal) error {
			return s.Editor(p).Write(t.Context(), edits.Diff(map[string]topic.Job{"backup": {Job: j}}, []job.Job{stolen}, edits.Keep))
		}},
		"pause": {access.Operator, func(p access.Principal) error {
			_, err := s.As(p).Adjust(t.Context(), adjustments.Request{Verb: adjustments.Pause, Job: "backup"})
			return err
		}},
		"resume": {access.Operator, func(p access.Principal) error {
			_, err := s.As(p).Adjust(t.Context(), adjustments.Request{Verb: adjustments.Resume, Job: "backup"})
			return err
		}},
		"run": {access.Operator, func(p access.Principal) error {
			_, err := s.As(p).Trigger(t.Context(), "backup", requests.RunOptions{})
			return err
		}},
		"cancel": {access.Operator, func(p access.Principal) error {
			_, err := s.As(p).Cancel(t.Context(), runs.Ref{ID: "r", Job: "backup"}, nil)
			return err
		}},
		"requeue": {access.Operator, func(p access.Principal) error {
			_, err := s.As(p).Requeue(t.Context(), runs.Ref{ID: "r", Job: "backup"}, requests.RerunOptions{})
			return err
		}},
		"replay": {access.Operator, func(p access.Principal) error {
			_, err := s.As(p).Replay(t.Context(), runs.Ref{ID: "r", Job: "backup"}, j, requests.RerunOptions{})
			return err
		}},
		"discard": {access.Operator, func(p access.Principal) error {
			_, err := s.As(p).Discard(t.Context(), runs.Ref{ID: "r", Job: "backup"}, requests.SendOptions{})
			return err
		}},
		"backfill": {access.Operator, func(p access.Principal) error {
			_, err := s.As(p).Backfill(t.Context(), "backup", chains.BackfillOptions{From: time.Unix(0, 0), To: time.Unix(1, 0)})
			return err
		}},
		"steer backfill": {access.Operator, func(p access.Principal) error {
			_, err := s.As(p).ChangeBackfill(t.Context(), "backup", "b", chains.BackfillCancel)
			return err
		}},
	}
	for name, act := range acts {
		for _, scope := range elsewhere {
			var want any = new(*jobs.NotFoundError)
			if name == "put" || name == "apply" {
				want = new(*access.DeniedError)
			}
			require.ErrorAs(t, act.do(limited(access.Admin, scope)), want, "%s with %v", name, scope)
		}
		for _, role := range access.Roles() {
			if !role.Includes(act.needs) {
				require.ErrorAs(t, act.do(limited(role, access.Scope{})), new(*access.DeniedError), "%s as %s", name, role)
			}
		}
		require.ErrorAs(t, act.do(access.Principal{}), new(*access.DeniedError), "%s without a principal", name)
	}
	require.Len(t, w.audits(), 1)
	require.Empty(t, w.requests())

	// A job cannot be moved out of a scope or into one.
	mine := limited(access.Editor, access.Scope{Labels: map[string]string{"team": "db"}})
	_, err = s.As(mine).PutJob(t.Context(), stolen, edits.AnyVersion)
	require.ErrorAs(t, err, new(*access.DeniedError))
	j.Description = "better"
	_, err = s.As(mine).PutJob(t.Context(), j, edits.AnyVersion)
	require.NoError(t, err)
}

func TestWhatIsAskedIsNoted(t *testing.T) {
	w := newWorld(t)
	s, ann := w.mutator(), editor("ann")
	_, err := s.As(ann).PutJob(t.Context(), backup(), edits.NoVersion)
	require.NoError(t, err)
	due := time.Date(2026, 11, 29, 3, 0, 0, 0, time.UTC)
	ran, err := s.As(ann).Trigger(t.Context(), "backup", requests.RunOptions{Env: map[string]string{"TOKEN": "s3cret"}})
	require.NoError(t, err)
	require.Equal(t, run.NewID("backup", w.requests()[0].At, ran.Request), ran.Run)
	again, err := s.As(ann).Requeue(t.Context(), runs.Ref{ID: run.NewID("backup", due, ""), Job: "backup", Due: due}, requests.RerunOptions{})
	require.NoError(t, err)
	require.Equal(t, run.NewID("backup", due, again.Request), again.Run)
	_, err = s.As(ann).Trigger(t.Context(), "backup", requests.RunOptions{Env: map[string]string{"2X": "y"}})
	require.ErrorContains(t, err, "env.2X")
	_, err = s.As(ann).Trigger(t.Context(), "backup", requests.RunOptions{Env: map[string]string{"X": strings.Repeat("y", run.MaxOwnEnv)}})
	require.ErrorContains(t, err, "at most")
	_, err = s.As(ann).Adjust(t.Context(), adjustments.Request{Verb: adjustments.Pause, Job: "nothing"})
	require.ErrorAs(t, err, new(*jobs.NotFoundError))

	all := w.audits()
	require.Len(t, all, 3)
	require.Equal(t, ran.Run, all[1].Run)
	require.JSONEq(t, `{"env":["TOKEN"]}`, string(all[1].After))
	require.Equal(t, map[string]string{"TOKEN": "s3cret"}, w.requests()[0].Env)
	require.Equal(t, again.Run, all[2].Run)
	require.Equal(t, audit.RunRequeue, all[2].Action)
	require.Equal(t, "ann", w.requests()[0].By)
}

// TestAKeyAsksOnce checks idempotency keys on the same server, on another one,
// and after a restart.
func TestAKeyAsksOnce(t *testing.T) {
	w := newWorld(t)
	s := w.mutator()
	_, err := s.As(editor("ann")).PutJob(t.Context(), backup(), edits.NoVersion)
	require.NoError(t, err)
	o := requests.RunOptions{Key: strings.Repeat("k", 255)}
	first, err := s.As(editor("ann")).Trigger(t.Context(), "backup", o)
	require.NoError(t, err)
	require.False(t, first.Again)
	for _, other := range []*direct.Writers{s, w.mutator()} {
		second, err := other.As(editor("ann")).Trigger(t.Context(), "backup", o)
		require.NoError(t, err)
		require.True(t, second.Again)
		require.Equal(t, first.Run, second.Run)
	}
	bobs, err := s.As(editor("bob")).Trigger(t.Context(), "backup", o)
	require.NoError(t, err)
	require.NotEqual(t, first.Run, bobs.Run, "another's key is another")
	require.Len(t, w.requests(), 2)

	tomorrow := direct.NewWriters(direct.WriterOptions{Topics: w.Topics, Changes: change.Options{Now: func() time.Time { return time.Now().Add(25 * time.Hour) }}})
	late, err := tomorrow.As(editor("ann")).Trigger(t.Context(), "backup", o)
	require.NoError(t, err)
	require.False(t, late.Again)
}

func TestPlanNamesWhatChanged(t *testing.T) {
	a, b := backup().WithDefaults(), backup().WithDefaults()
	a.Name, b.Name = "a", "b"
	have := map[string]topic.Job{"a": {Job: a}, "b": {Job: b}}
	changed, fresh := a, a
	changed.Command, changed.Timeout = []string{"false"}, 5*time.Second
	fresh.Name = "c"
	var lines []string
	for _, c := range edits.Diff(have, []job.Job{fresh, changed}, func(j job.Job) bool { return j.Name == "b" }) {
		lines = append(lines, fmt.Sprint(c.Kind, " ", c.Name, " ", c.Fields))
	}
	require.Equal(t, []string{"changed a [command timeout]", "removed b []", "added c []"}, lines)
	require.Empty(t, edits.Diff(have, nil, edits.Keep))
}

// TestASignatureStaysUntilTheJobChanges checks what becomes of a signature when the
// job is applied again.
func TestASignatureStaysUntilTheJobChanges(t *testing.T) {
	signed := backup().WithDefaults()
	signed.Signature = "old"
	signed.ExceptOn = []job.Calendar{{Name: "holidays"}}
	final := []job.Calendar{{Name: "holidays", Final: true}}
	have := map[string]topic.Job{signed.Name: {Job: signed}}
	for name, c := range map[string]struct {
		change func(*job.Job)
		fields []string
		left   string
	}{
		"nothing":                       {func(*job.Job) {}, nil, ""},
		"the file has no signature":     {func(j *job.Job) { j.Signature = "" }, nil, ""},
		"an edit":                       {func(j *job.Job) { j.Signature, j.Stdin = "", "x" }, []string{"stdin", "signature"}, ""},
		"an edit with the old one":      {func(j *job.Job) { j.Stdin = "x" }, []string{"stdin", "signature"}, ""},
		"an edit that was signed":       {func(j *job.Job) { j.Signature, j.Stdin = "new", "x" }, []string{"stdin", "signature"}, "new"},
		"a calendar is made final":      {func(j *job.Job) { j.ExceptOn = final }, []string{"except_on"}, "old"},
		"signed again without a change": {func(j *job.Job) { j.Signature = "new" }, []string{"signature"}, "new"},
	} {
		want := signed
		c.change(&want)
		changes := edits.Diff(have, []job.Job{want}, edits.Keep)
		if c.fields == nil {
			require.Empty(t, changes, name)
			continue
		}
		require.Len(t, changes, 1, name)
		require.Equal(t, c.fields, changes[0].Fields, name)
		require.Equal(t, c.left, changes[0].Job.Signature, name)
	}
}

// TestApplyWithoutItsTopic checks that the error says what to do.
func TestApplyWithoutItsTopic(t *testing.T) {
	w := newWorld(t)
	w.Names.Prefix = "elsewhere."
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	err := w.mutator().Editor(editor("ann")).Write(ctx, edits.Diff(nil, []job.Job{backup()}, edits.Keep))
	require.ErrorContains(t, err, "topics create")
}

// TestNoChangeWithoutAudit checks that nothing is written without the audit
// topic, which installations of earlier releases do not have.
func TestNoChangeWithoutAudit(t *testing.T) {
	w := newWorld(t)
	s := w.mutator()
	_, err := s.As(editor("ann")).PutJob(t.Context(), backup(), edits.NoVersion)
	require.NoError(t, err)
	_, err = kadm.NewClient(w.Client).DeleteTopics(t.Context(), w.Names.Audit())
	require.NoError(t, err)
	fresh := backup()
	fresh.Name = "fresh"
	for what, change := range map[string]func(context.Context) error{
		"a run": func(ctx context.Context) error {
			_, err := s.As(editor("ann")).Trigger(ctx, "backup", requests.RunOptions{})
			return err
		},
		"jobs": func(ctx context.Context) error {
			return s.Editor(editor("ann")).Write(ctx, edits.Diff(nil, []job.Job{fresh}, edits.Keep))
		},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		require.ErrorContains(t, change(ctx), "topics create", what)
		cancel()
	}
	require.Empty(t, w.requests())
	jobs, err := direct.NewReader(w.Topics).Definitions(t.Context())
	require.NoError(t, err)
	require.NotContains(t, jobs, "fresh")
}

func TestBackfillsThatAreNotValid(t *testing.T) {
	w := newWorld(t)
	s, j := w.mutator(), backup()
	j.Schedule = "* * * * *"
	_, err := s.As(editor("ann")).PutJob(t.Context(), j, edits.NoVersion)
	require.NoError(t, err)
	day := time.Now().UTC().Truncate(time.Hour).Add(-24 * time.Hour)
	var ran []*kgo.Record // at every second due time
	for i := range run.MaxRanges {
		due := day.Add(time.Duration(2*i+1) * time.Minute)
		value, err := topic.EncodeEvent(run.Event{Type: run.EventEnqueued, Job: j.Name, Run: run.NewID(j.Name, due, ""), Due: due, At: due, Attempt: 1})
		require.NoError(t, err)
		ran = append(ran, &kgo.Record{Topic: w.Names.Events(), Partition: topic.Partition(j.Name, w.Shards), Key: []byte(j.Name), Value: value})
	}
	require.NoError(t, w.Client.ProduceSync(t.Context(), ran...).FirstErr())
	for field, b := range map[string]chains.BackfillOptions{
		"from":     {To: day},
		"to":       {From: day, To: day.Add(-time.Hour)},
		"parallel": {From: day, To: day, Parallel: run.MaxParallel + 1},
		"ranges":   {From: day, To: day.Add(12 * time.Hour), OnlyMissed: true},
	} {
		_, err := s.As(editor("ann")).Backfill(t.Context(), "backup", b)
		var invalid *change.InvalidError
		require.ErrorAs(t, err, &invalid)
		require.Len(t, invalid.Problems, 1)
		require.Equal(t, field, invalid.Problems[0].Field)
	}
}

func TestCameFrom(t *testing.T) {
	for _, c := range []struct {
		source, path string
		want         bool
	}{
		{"jobs.yaml", "jobs.yaml", true},
		{"jobs.yaml", "./jobs.yaml", true},
		{"jobs.d/a.yaml", "jobs.d", true},
		{"jobs.d/a.yaml", "jobs.d/", true},
		{"jobs.d.old/a.yaml", "jobs.d", false},
		{"jobs.d/team/a.yaml", "jobs.d", false},
		{"jobs.yaml.bak", "jobs.yaml", false},
		{"a.yaml", ".", true},
		{"/etc/a.yaml", ".", false},
		{"sub/a.yaml", ".", false},
		{"/etc/a.yaml", "/etc", true},
		{"", ".", false},
		{"", "jobs.d", false},
	} {
		require.Equal(t, c.want, edits.FromPaths(c.path)(job.Job{Source: c.source}), "source %q, path %q", c.source, c.path)
	}
}

// TestDeadRunsOfADeletedJobCanBeDiscarded, but not repeated. Nobody knows whether
// the job was within a scope.
func TestDeadRunsOfADeletedJobCanBeDiscarded(t *testing.T) {
	w := newWorld(t)
	s, ann := w.mutator(), editor("ann")
	dead := runs.Ref{ID: "r", Job: "gone", Due: time.Now()}
	_, err := s.As(ann).Discard(t.Context(), dead, requests.SendOptions{})
	require.NoError(t, err)
	_, err = s.As(ann).Requeue(t.Context(), dead, requests.RerunOptions{})
	require.ErrorAs(t, err, new(*jobs.NotFoundError))

	limited, viewer := ann, ann
	limited.Scope, viewer.Role = access.Scope{Clusters: []string{"cluster-a"}}, access.Viewer
	_, err = s.As(limited).Discard(t.Context(), dead, requests.SendOptions{})
	require.ErrorAs(t, err, new(*jobs.NotFoundError))
	_, err = s.As(viewer).Discard(t.Context(), dead, requests.SendOptions{})
	require.ErrorAs(t, err, new(*access.DeniedError))
	require.Len(t, w.requests(), 1)
}
