package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// fixtureJobs are the jobs that every release can run. A failing run of "dead"
// succeeds once the file "fixed" exists.
const fixtureJobs = `
  - {name: output, command: 'echo "first line"; echo "zweite Zeile: äöü"'}
  - {name: retry-later, command: 'NOTE; exit 1', retries: 1, retry_backoff: {initial: 1h}}
  - {name: retry-soon, command: 'NOTE; test $BELFRY_ATTEMPT -gt 1', retries: 3, retry_backoff: {initial: 8s, factor: 1}}
  - {name: dead, command: 'NOTE; test -e fixed'}
`

// serverJobs need a release with a server. The third due time of the backfill
// is retried until the file "finish" exists.
const serverJobs = `
  - {name: notify, command: 'exit 1', notify: [{when: [failed], to: hook}]}
  - name: backfill
    schedule: "0 0 1 1 *"
    paused: true
    command: 'case $BELFRY_DUE in 2012*) test -e finish || exit 1;; esac; NOTE'
    retries: 1000
    retry_backoff: {initial: 2s, factor: 1}
`

const fixtureOutput = "first line\nzweite Zeile: äöü"

// fixture is one of everything that a version can store, and what later
// versions must find.
type fixture struct {
	*cluster

	// writer is the version that has stored it, with the arguments in apply.
	writer version
	apply  []string

	jobs      []jobInfo
	pausedAt  time.Time
	output    string // the ID of the run
	waiting   runInfo
	retrySoon string
	dead      map[string]deadMarks // by run

	token, revoked string
	tokens         []map[string]any
	backfill       string
	audit          []string // the IDs of the records

	mu        sync.Mutex
	delivered []string // the IDs of the notices that the webhook has received
}

// newFixture starts a version and has it store the fixture.
func newFixture(c *cluster, writer version) *fixture {
	c.t.Helper()
	f := &fixture{cluster: c, writer: writer, dead: map[string]deadMarks{}}
	jobs := everySecond("tick") + everySecond("paused") + fixtureJobs
	c.version = writer
	if writer.Server {
		jobs += serverJobs
		f.startWebhook()
		// The workers only run signed jobs, so each run proves that its signature holds.
		c.belfry("key", "create", c.path("key"))
		c.workerFlags, f.apply = []string{"--trusted-keys", c.path("key.pub")}, []string{"--sign", c.path("key")}
	}
	c.start(writer)
	f.apply = append([]string{"apply", "-f", c.jobFile(jobs)}, f.apply...)
	c.belfry(f.apply...)
	if writer.Server {
		f.storeServerData()
	}
	f.storeRuns()
	f.storeDeadLetters()
	c.awaitRunning("tick", "paused")
	c.belfry("pause", "paused")
	c.await("the pause", func() bool {
		f.jobs = query[[]jobInfo](c, "jobs")
		return slices.ContainsFunc(f.jobs, func(j jobInfo) bool { return j.name() == "paused" && j.Paused })
	})
	f.pausedAt = time.Now()
	if writer.Server {
		f.awaitServerData()
	}
	f.retrySoon = c.belfry("run", "retry-soon")
	c.await("the first attempt of retry-soon", func() bool { return len(c.journal("retry-soon")) > 0 })
	return f
}

func (f *fixture) storeRuns() {
	f.output = f.belfry("run", "output")
	waiting := f.belfry("run", "retry-later")
	f.awaitState("output", f.output, "succeeded")
	f.awaitState("retry-later", waiting, "waiting")
	f.waiting = f.runs("retry-later")[0]
}

// storeDeadLetters leaves three dead runs: one requeued, one open, and one
// discarded if the version can do that.
func (f *fixture) storeDeadLetters() {
	ids := []string{f.belfry("run", "dead"), f.belfry("run", "dead"), f.belfry("run", "dead")}
	for _, id := range ids {
		f.awaitState("dead", id, "dead")
		f.dead[id] = deadMarks{}
	}
	f.write("fixed", "")
	f.belfry("dead", "requeue", ids[0])
	f.dead[ids[0]] = deadMarks{Requeued: true}
	if f.writer.Server {
		f.belfry("dead", "discard", ids[1])
		f.dead[ids[1]] = deadMarks{Discarded: true}
	}
	f.await("the requeued run", func() bool {
		return slices.ContainsFunc(f.runs("dead"), func(r runInfo) bool { return r.State == "succeeded" })
	})
}

// startWebhook starts the target of notices.
func (f *fixture) startWebhook() {
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var message struct {
			Notices []struct {
				ID string `json:"id"`
			} `json:"notices"`
		}
		if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		for _, n := range message.Notices {
			f.delivered = append(f.delivered, n.ID)
		}
	}))
	f.t.Cleanup(hook.Close)
	targets := fmt.Sprintf("targets: {hook: {kind: webhook, url: %q}}\nallow: [127.0.0.1]\n", hook.URL)
	f.serverFlags = []string{"--notices", f.write("notices.yaml", targets)}
}

func (f *fixture) deliveries() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.delivered)
}

func (f *fixture) createToken(name string) (id, secret string) {
	token := query[struct{ ID, Token string }](f.cluster, "token", "create", name, "--role", "admin")
	return token.ID, token.Token
}

func (f *fixture) storeServerData() {
	f.belfry("run", "notify")
	f.backfill = query[struct{ Backfill string }](f.cluster,
		"backfill", "start", "backfill", "--from", "2010-01-01", "--to", "2014-01-01", "--parallel", "1").Backfill
	_, f.token = f.createToken("ann")
	var id string
	id, f.revoked = f.createToken("bob")
	f.belfry("token", "revoke", id)
	f.tokens = query[[]map[string]any](f.cluster, "token", "list")
	require.NotEmpty(f.t, f.tokens)
}

// awaitServerData waits until the notice is delivered, the backfill has reached
// its third due time, and the history has the last change.
func (f *fixture) awaitServerData() {
	f.awaitNotices(1)
	f.await("the backfill", func() bool {
		return slices.Equal(f.backfills(), []backfillInfo{{ID: f.backfill, Phase: "running", Begun: 3}})
	})
	f.await("the pause in the audit log", func() bool {
		var actions []string
		f.audit, actions = f.auditLog()
		return slices.Contains(actions, "job.pause")
	})
}

// expireAudit deletes the audit records from Kafka, as its retention will. Only
// history.db has them then, so a server that rebuilds the file loses them.
func (f *fixture) expireAudit() {
	if !f.writer.Server {
		return
	}
	admin := kadm.NewClient(f.kafka())
	ends, err := admin.ListEndOffsets(f.t.Context(), f.prefix+"audit")
	require.NoError(f.t, err)
	before := kadm.Offsets{}
	ends.Each(func(end kadm.ListedOffset) {
		before.AddOffset(end.Topic, end.Partition, max(0, end.Offset-2), -1) // the embedded broker needs a last record
	})
	// Kafka can let this request time out although all replicas have deleted the records at once.
	var deleted kadm.DeleteRecordsResponses
	f.await("the deletion of the audit records", func() bool {
		deleted, err = admin.DeleteRecords(f.t.Context(), before)
		return !errors.Is(deleted.Error(), kerr.RequestTimedOut)
	})
	require.NoError(f.t, err)
	require.NoError(f.t, deleted.Error())
}

// finish shows that the running version can continue everything, and that
// nothing has run twice.
func (f *fixture) finish() {
	require.NotRegexp(f.t, `(?m)^[-+~] `, f.belfry(f.apply...), "the same job file changes nothing")
	f.belfry("resume", "paused")
	f.belfry("dead", "requeue", "--all", "--job", "dead")
	last := f.belfry("run", "dead") // the shard handles it after the requeues
	if f.writer.Server {
		f.write("finish", "")
		f.belfry("run", "notify")
		f.awaitNotices(2)
		f.await("the end of the backfill", func() bool { return len(f.backfills()) == 0 })
		require.Len(f.t, f.requireNoRepeat("backfill"), 5)
	}
	f.awaitState("dead", last, "succeeded")
	f.requireRequeuedOnce()
	f.awaitState("retry-soon", f.retrySoon, "succeeded")
	var attempts []string
	for _, e := range f.journal("retry-soon") {
		require.NotContains(f.t, attempts, e.attempt, "an attempt ran twice")
		attempts = append(attempts, e.attempt)
	}
	require.Len(f.t, f.journal("retry-later"), 1)
	f.awaitRunning("paused")
	f.requireNoRepeat("paused")
	f.requireEverySecond("tick")
	f.requireAllReadable()
}

// requireRequeuedOnce requires one more run for each dead run but the discarded.
func (f *fixture) requireRequeuedOnce() {
	want := map[string]int{"manual": len(f.dead) + 1}
	for _, marks := range f.dead {
		if !marks.Discarded {
			want["requeue"]++
		}
	}
	var runs []runInfo
	f.await("the requeued runs", func() bool {
		runs = f.runs("dead")
		return len(runs) >= want["manual"]+want["requeue"] &&
			!slices.ContainsFunc(runs, func(r runInfo) bool { return r.State != "succeeded" && r.State != "dead" })
	})
	got := map[string]int{}
	for _, r := range runs {
		got[r.Trigger]++
	}
	require.Equal(f.t, want, got, "runs by trigger")
	require.Len(f.t, f.journal("dead"), len(runs))
}
