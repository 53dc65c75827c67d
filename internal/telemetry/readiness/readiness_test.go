package readiness_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

func begin() time.Time { return time.Date(2026, 3, 29, 3, 0, 0, 0, time.UTC) }

// state is implemented by the facts of every role.
type state interface {
	Reasons(now time.Time) []readiness.Reason
}

// TestReasons checks that each problem is reported once it has lasted for
// longer than Patience, with its text and its beginning.
func TestReasons(t *testing.T) {
	at := begin()
	just, long := at.Add(-readiness.GracePeriod), at.Add(-readiness.GracePeriod-time.Second)
	well := readiness.Role{Name: "m", StartedAt: at.Add(-time.Hour), LastHeartbeat: just, Working: true}
	scheduler := func(change func(*readiness.Scheduler)) state {
		s := readiness.Scheduler{Role: well, LastReceived: just, Shards: []readiness.Shard{
			{Number: 1, Unloaded: just, Committing: just, Unclaimed: 2, Oldest: just}, {Number: 7},
		}}
		change(&s)
		return s
	}
	worker := func(change func(*readiness.Worker)) state {
		w := readiness.Worker{Role: well, Overdue: 3, Oldest: just, Queues: []readiness.Queue{
			{Name: "runs", Outside: just, Failing: just, Claiming: just}, {Name: "retries"},
		}}
		change(&w)
		return w
	}
	for name, c := range map[string]struct {
		state  state
		code   readiness.Code
		detail string
	}{
		"a scheduler that is well":      {state: scheduler(func(*readiness.Scheduler) {})},
		"a scheduler without shards":    {state: scheduler(func(s *readiness.Scheduler) { s.Shards = nil })},
		"a worker that is well":         {state: worker(func(*readiness.Worker) {})},
		"a worker without partitions":   {state: worker(func(w *readiness.Worker) { w.Queues = []readiness.Queue{{Name: "runs"}} })},
		"a broker that is well":         {state: readiness.Broker{Accepting: true}},
		"starting":                      {worker(func(w *readiness.Worker) { w.Working, w.LastHeartbeat = false, time.Time{} }), readiness.Starting, "waiting for Kafka"},
		"starting, with a stuck shard":  {scheduler(func(s *readiness.Scheduler) { s.Working, s.Shards[1].Unloaded = false, long }), readiness.Starting, "shard 7 has not finished loading"},
		"leaving":                       {worker(func(w *readiness.Worker) { w.Leaving = at }), readiness.Leaving, "not accepting new work"},
		"heartbeats not acknowledged":   {worker(func(w *readiness.Worker) { w.LastHeartbeat = long }), readiness.KafkaSilent, "not acknowledged a heartbeat for 6s"},
		"none was ever":                 {worker(func(w *readiness.Worker) { w.LastHeartbeat, w.StartedAt = time.Time{}, long }), readiness.KafkaSilent, "not acknowledged a heartbeat for 6s"},
		"cut off, and all that follows": {scheduler(func(s *readiness.Scheduler) { s.LastHeartbeat, s.LastReceived, s.Shards[0].Unloaded = long, long, long }), readiness.KafkaSilent, "not acknowledged a heartbeat for 6s"},
		"heartbeats not read":           {scheduler(func(s *readiness.Scheduler) { s.LastReceived = long }), readiness.MembersUnread, "no heartbeats received from Kafka for 6s"},
		"a shard not taken over":        {scheduler(func(s *readiness.Scheduler) { s.Shards[0].Unloaded = long }), readiness.ShardNotLoaded, "shard 1"},
		"a transaction that hangs":      {scheduler(func(s *readiness.Scheduler) { s.Shards[1].Committing = long }), readiness.CommitStuck, "a transaction of shard 7"},
		"a queue that is stuck":         {scheduler(func(s *readiness.Scheduler) { s.Shards[0].Oldest = long }), readiness.RunsUnclaimed, "2 runs of shard 1"},
		"not in the group":              {worker(func(w *readiness.Worker) { w.Queues[0].Outside = long }), readiness.NotInGroup, "queue runs for 6s"},
		"claims that fail":              {worker(func(w *readiness.Worker) { w.Queues[1].Failing = long }), readiness.ClaimsFailing, "queue retries has failed for 6s"},
		"a claim that hangs":            {worker(func(w *readiness.Worker) { w.Queues[0].Claiming = long }), readiness.ClaimStuck, "a claim from queue runs"},
		"runs that do not start":        {worker(func(w *readiness.Worker) { w.Oldest = long }), readiness.RunsOverdue, "3 runs on this worker are late"},
		"a broker that accepts nobody":  {readiness.Broker{}, readiness.BrokerNotAccepting, "accept connections"},
		"a disk that is full":           {readiness.Broker{Accepting: true, Full: just}, readiness.DiskFull, "until you free some space"},
		"a disk that cannot be written": {readiness.Broker{Accepting: true, Failing: just}, readiness.DiskErrors, "cannot write"},
	} {
		t.Run(name, func(t *testing.T) {
			answer := readiness.NewResponse(c.state.Reasons(at))
			if c.code == "" {
				require.True(t, answer.Ready, "%+v", answer)
				require.Empty(t, answer.Reasons)
				return
			}
			require.False(t, answer.Ready)
			require.Len(t, answer.Reasons, 1)
			require.Equal(t, c.code, answer.Reasons[0].Code)
			require.Contains(t, answer.Reasons[0].Detail, c.detail)
			require.NotEmpty(t, answer.Reasons[0].Of)
		})
	}
}

// TestEveryCodeIsDocumented compares the codes with the table in
// docs/reference/readiness.md.
func TestEveryCodeIsDocumented(t *testing.T) {
	docs, err := os.ReadFile(repo.Path(t, "docs/reference/readiness.md"))
	require.NoError(t, err)
	parsed, err := parser.ParseFile(token.NewFileSet(), "readiness.go", nil, 0)
	require.NoError(t, err)
	codes := 0
	ast.Inspect(parsed, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if ok && spec.Type != nil {
			code, err := strconv.Unquote(spec.Values[0].(*ast.BasicLit).Value)
			require.NoError(t, err)
			require.Contains(t, string(docs), "\n| `"+code+"` |")
			codes++
		}
		return true
	})
	require.Greater(t, codes, 10)
}

// TestReasonsPersist checks that a reason remains while nothing changes.
func TestReasonsPersist(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		instant := rapid.Custom(func(t *rapid.T) time.Time {
			ago := rapid.IntRange(-1, 20).Draw(t, "ago")
			if ago < 0 {
				return time.Time{}
			}
			return begin().Add(-time.Duration(ago) * time.Second)
		})
		w := readiness.Worker{
			Role: readiness.Role{
				StartedAt: begin().Add(-time.Minute), LastHeartbeat: instant.Draw(t, "beaten"), Working: rapid.Bool().Draw(t, "working"),
			},
			Queues: []readiness.Queue{{
				Outside: instant.Draw(t, "outside"), Failing: instant.Draw(t, "failing"), Claiming: instant.Draw(t, "claiming"),
			}},
		}
		before := readiness.NewResponse(w.Reasons(begin()))
		after := readiness.NewResponse(w.Reasons(begin().Add(rapid.SampledFrom([]time.Duration{0, time.Second, time.Hour}).Draw(t, "later"))))
		require.True(t, before.Ready || !after.Ready)
		for i, r := range after.Reasons {
			require.False(t, i > 0 && r.Since.Before(after.Reasons[i-1].Since), "the oldest comes first")
		}
	})
}
