package admin_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// past makes up the events of three days, and writes them with the times at which they happened.
type past struct {
	*backends
	random  *rand.Rand
	log     []run.Event
	running map[string][]jobstate.Active
}

func pastJobs() []string { return []string{"etl/load", "etl/check", "backup", "report", "deleted"} }

// writePast returns every run of the events, which it has folded in the plainest way.
func writePast(b *backends, seed uint64, runs int) []ledger.Run {
	p := &past{backends: b, random: rand.New(rand.NewPCG(seed, 0)), running: map[string][]jobstate.Active{}}
	for i, name := range pastJobs()[:4] {
		j := hourly(name, "east")
		j.Labels = map[string]string{"team": []string{"data", "ops"}[i%2]}
		b.define(j)
	}
	for i := range runs {
		p.addRun(b.now.Add(-72 * time.Hour * time.Duration(i) / time.Duration(runs)).Truncate(time.Minute))
	}
	p.log = slices.DeleteFunc(p.log, func(e run.Event) bool { return e.At.After(b.now) })
	slices.SortStableFunc(p.log, func(a, b run.Event) int { return a.At.Compare(b.At) })
	all := ledger.New(ledger.Options{})
	for _, e := range p.log {
		all.Fold(e)
	}
	p.writeEvents()
	p.writeStates(all.Runs())
	return all.Runs()
}

func (p *past) pick(among ...string) string { return among[p.random.IntN(len(among))] }

// upTo returns a duration of whole seconds.
func (p *past) upTo(most time.Duration) time.Duration {
	return time.Duration(1+p.random.Int64N(int64(most.Seconds()))) * time.Second
}

// addRun adds a run that begins at a time. Most succeed at once.
func (p *past) addRun(at time.Time) {
	first := run.Event{Job: p.pick(pastJobs()...), Due: at, Cluster: p.pick("east", "east", "west"), Trigger: run.TriggerSchedule}
	took, attempts, end := p.upTo(time.Minute), 1, run.StateSucceeded
	kind := p.random.IntN(40)
	switch kind {
	case 0:
		first.Trigger, first.Due = run.TriggerBackfill, at.Add(-p.upTo(200*time.Hour))
	case 1:
		took = p.upTo(40 * time.Hour)
	case 2, 3:
		attempts, end = 3, run.State(p.pick("succeeded", "dead"))
	case 4:
		end = run.StateDead
	case 5:
		first.Trigger, first.TimerKey = run.TriggerManual, p.pick("order-1", `a "quoted" key`)
	case 6:
		first.Parent, first.Host = run.NewID(first.Job, at, "parent"), p.pick("w1", "w2")
	}
	first.Run = run.NewID(first.Job, first.Due, fmt.Sprint(len(p.log)))
	add := func(e run.Event, attempt int) {
		e.Job, e.Run, e.Due, e.Cluster, e.At, e.Attempt, e.Fence = first.Job, first.Run, first.Due, first.Cluster, at, attempt, int64(attempt)
		if !e.Type.FromWorker() {
			e.Trigger, e.TimerKey, e.Parent, e.Host = first.Trigger, first.TimerKey, first.Parent, first.Host
		}
		p.log = append(p.log, e)
	}
	switch kind {
	case 7:
		add(run.Event{Type: run.EventSkipped, Reason: run.ReasonOverlap}, 0)
		return
	case 8:
		add(run.Event{Type: run.EventDeferred, Reason: run.ReasonOverlap}, 0)
		at = at.Add(p.upTo(30 * time.Hour))
	default:
		at = at.Add(-5 * time.Second) // it is staged
	}
	for attempt := 1; attempt <= attempts; attempt++ {
		worker := cmp.Or(first.Host, p.pick("w1", "w2", "w3"))
		add(run.Event{Type: run.EventEnqueued, NotBefore: at}, attempt)
		add(run.Event{Type: run.EventClaimed, By: worker}, attempt)
		add(run.Event{Type: run.EventStarting, By: worker}, attempt)
		o := &run.Outcome{State: run.StateSucceeded, StartedAt: at, EndedAt: at.Add(took), OutputBytes: 36, Tail: string(first.Run)}
		if attempt < attempts || end == run.StateDead {
			o.State, o.ExitCode = run.StateFailed, 1+p.random.IntN(3)
		}
		at = o.EndedAt
		add(run.Event{Type: run.EventFinished, By: worker, Outcome: o}, attempt)
		if attempt < attempts {
			add(run.Event{Type: run.EventRetrying, NotBefore: at.Add(time.Hour)}, attempt)
			at = at.Add(p.upTo(10 * time.Hour))
		}
	}
	if end == run.StateDead {
		add(run.Event{Type: run.EventEnded, State: end, Reason: run.ReasonAttemptsUsed}, attempts)
		at = at.Add(p.upTo(100 * time.Hour))
		add(run.Event{Type: run.EventType(p.pick("discarded", "marked")), State: end}, attempts)
	}
}

func (p *past) writeEvents() {
	name := p.kafka.Topics.Names.Events()
	var records []*kgo.Record
	for _, e := range p.log {
		value, err := topic.EncodeEvent(e)
		require.NoError(p.t, err)
		if e.By == "w3" { // a worker in another language
			value = []byte(strings.ReplaceAll(strings.ReplaceAll(string(value), `":`, `": `), "/", `\/`))
		}
		records = append(records, &kgo.Record{Topic: name, Partition: topic.Partition(e.Job, p.kafka.Topics.Shards), Key: []byte(e.Job), Value: value, Timestamp: e.At})
	}
	p.ends[name] = map[int32]int64{}
	for batch := range slices.Chunk(records, 50) {
		require.NoError(p.t, p.kafka.Topics.Client.ProduceSync(p.t.Context(), batch...).FirstErr())
		for _, r := range batch {
			p.ends[name][r.Partition] = r.Offset + 1
		}
	}
}

// writeStates writes what schedulers would know about the started and the waiting runs.
func (p *past) writeStates(runs []ledger.Run) {
	for _, r := range runs {
		last, _ := r.Last()
		a := jobstate.Active{ID: r.ID, Due: r.Due, Phase: phase.Running, Cluster: r.Cluster, Attempt: last.Number, Holder: last.Worker}
		if r.State == run.StateWaiting {
			a.Phase, a.Holder = phase.Backoff, ""
		}
		if r.State == run.StateStarted || r.State == run.StateWaiting {
			p.running[r.Job] = append(p.running[r.Job], a)
		}
	}
	n := p.kafka.Topics.Names
	for name, active := range p.running {
		value, err := topic.EncodeState(jobstate.JobState{Job: name, Active: active})
		p.put(n.State(), name, value, err)
	}
	for shard, end := range p.ends[n.Events()] {
		value, err := topic.EncodeShard(topic.ShardRecord{Shard: shard, Events: end, Replay: end})
		p.putAt(n.State(), shard, topic.ShardKey, value, err)
	}
}

// search is a filter, and the same in plain words.
type search struct {
	runs.Filter
	wants func(r *ledger.Run, last ledger.Attempt) bool
}

func searches(now time.Time) []search {
	inState := func(states ...run.State) search {
		return search{runs.Filter{States: states}, func(r *ledger.Run, _ ledger.Attempt) bool { return slices.Contains(states, r.State) }}
	}
	ofJobs := func(f runs.Filter, names ...string) search {
		return search{f, func(r *ledger.Run, _ ledger.Attempt) bool { return slices.Contains(names, r.Job) }}
	}
	exits := func(code int) search {
		return search{runs.Filter{ExitCode: runs.ExitCode(strconv.Itoa(code)), Host: runs.AllHosts}, func(_ *ledger.Run, a ledger.Attempt) bool {
			return a.Outcome != nil && a.Outcome.ExitCode == code
		}}
	}
	from, before := now.Add(-50*time.Hour), now.Add(-23*time.Hour)
	return []search{
		ofJobs(runs.Filter{}, pastJobs()...),
		ofJobs(runs.Filter{Job: "backup"}, "backup"),
		ofJobs(runs.Filter{Jobs: jobs.Selector{Names: []string{"report", "deleted"}}}, "report", "deleted"),
		ofJobs(runs.Filter{Jobs: jobs.Selector{Names: []string{"etl/*"}}}, "etl/load", "etl/check"),
		ofJobs(runs.Filter{Jobs: jobs.Selector{Labels: map[string]string{"team": "data"}}}, "etl/load", "backup"),
		inState(run.StateStarted), inState(run.StateDead, run.StateSkipped), inState(run.StateWaiting), inState(run.StateSucceeded),
		exits(0), exits(3),
		{runs.Filter{Host: "w2"}, func(r *ledger.Run, _ ledger.Attempt) bool { return r.Host == "w2" }},
		{runs.Filter{Cluster: "west"}, func(r *ledger.Run, _ ledger.Attempt) bool { return r.Cluster == "west" }},
		{runs.Filter{Worker: "w3", Host: runs.AllHosts}, func(_ *ledger.Run, a ledger.Attempt) bool { return a.Worker == "w3" }},
		{runs.Filter{Trigger: run.TriggerBackfill}, func(r *ledger.Run, _ ledger.Attempt) bool { return r.Trigger == run.TriggerBackfill }},
		{runs.Filter{TimerKey: `a "quoted" key`}, func(r *ledger.Run, _ ledger.Attempt) bool { return r.TimerKey == `a "quoted" key` }},
		{runs.Filter{DueFrom: from, DueBefore: before}, func(r *ledger.Run, _ ledger.Attempt) bool { return !r.Due.Before(from) && r.Due.Before(before) }},
	}
}

// among returns the answer to the search.
func (s *search) among(all []ledger.Run) []ledger.Run {
	found := []ledger.Run{}
	for i := range all {
		r := &all[i]
		last, _ := r.Last()
		inPeriod := !r.UpdatedAt().Before(s.Since) || s.AllOf(r.State)
		hostListed := s.Host != "" || !r.IsChild()
		if inPeriod && hostListed && s.wants(r, last) {
			found = append(found, *r)
		}
	}
	return found[:min(len(found), cmp.Or(s.Limit, len(found)))]
}

// TestReadersListWholeRuns has retries, backfills, long runs and late discards on both sides of every period and limit.
func TestReadersListWholeRuns(t *testing.T) {
	t.Parallel()
	b := newBackends(t)
	all := writePast(b, 1, 1200)
	readers := b.readers()
	for _, s := range searches(b.now) {
		for _, c := range []struct {
			hours, limit int
		}{{0, 0}, {2, 0}, {24, 3}, {26, 0}, {500, 25}} {
			s.Since, s.Limit = b.ago(60*c.hours), c.limit
			want := s.among(all)
			require.True(t, len(want) > 0 || c.hours < 24, "the past has no run for %+v", s.Filter)
			for _, name := range []string{"kafka", "client"} {
				got, err := readers[name].Runs(t.Context(), s.Filter)
				require.NoError(t, err)
				require.Equal(t, b.json(want), b.json(got.Runs), "%s: %+v", name, s.Filter)
			}
		}
		s.Brief = true // the history has no tails
		brief := answer(b, func(r admin.Reader) (runs.List, error) { return r.Runs(t.Context(), s.Filter) })
		require.Len(t, brief.Runs, len(s.among(all)))
	}
}

// TestLatestRunsCostTheSameAfterALongPast counts the records that the Kafka backend reads.
func TestLatestRunsCostTheSameAfterALongPast(t *testing.T) {
	t.Parallel()
	b := newBroker(t)
	writePast(b, 2, 4000)
	records := 0
	b.kafka.Topics.OnRecord = func() { records++ }
	list, err := b.kafka.Runs(t.Context(), runs.Filter{Limit: 20})
	require.NoError(t, err)
	require.Len(t, list.Runs, 20)
	require.Less(t, records, 1100, "of about 17,000")
}

// TestServerListsInPages has more runs than the server reads at a time.
func TestServerListsInPages(t *testing.T) {
	t.Parallel()
	b := newBackends(t)
	all := writePast(b, 3, 700)
	b.readers()
	for limit, more := range map[int]string{0: "false", 500: "true", len(all) - 1: "true", len(all): "false"} {
		f := runs.Filter{Host: runs.AllHosts, Limit: limit}
		list, err := b.client.Reader().Runs(t.Context(), f)
		require.NoError(t, err)
		require.Equal(t, b.json(all[:cmp.Or(limit, len(all))]), b.json(list.Runs))

		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprintf("%s/api/v1/ledger?since=2000-01-01T00:00:00Z&host=*&limit=%d", b.url, limit), nil)
		require.NoError(t, err)
		response, err := new(http.Client).Do(r)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Equal(t, more, response.Header.Get("Belfry-More"), "limit %d", limit)
	}
}

// TestServerListsPrunedRuns checks that a short --history-retention hides nothing that Kafka has.
func TestServerListsPrunedRuns(t *testing.T) {
	t.Parallel()
	b := newBroker(t)
	all := writePast(b, 4, 700)
	b.keepFor = 24 * time.Hour
	b.serve()
	everything := runs.Filter{Host: runs.AllHosts}
	require.Eventually(t, func() bool {
		_, complete, err := b.history.RunsIfKept(t.Context(), everything)
		return err == nil && !complete
	}, 3*time.Minute, 10*time.Millisecond)
	b.readers()
	list, err := b.client.Reader().Runs(t.Context(), everything)
	require.NoError(t, err)
	require.Equal(t, b.json(all), b.json(list.Runs))

	for _, recent := range []runs.Filter{{Limit: 20}, {Since: b.ago(60), Job: "backup", States: []run.State{run.StateSucceeded}}} {
		_, complete, err := b.history.RunsIfKept(t.Context(), recent)
		require.NoError(t, err)
		require.True(t, complete, "%+v", recent)
	}
}

func TestListsHaveALimitForEachJob(t *testing.T) {
	s, err := runs.NewSelection(t.Context(), nil, runs.Filter{})
	require.NoError(t, err)
	for i := range runs.MaxPerJob + 5 {
		s.Add(&ledger.Run{Job: "often", Due: time.Unix(int64(i+1), 0)})
	}
	s.Add(&ledger.Run{Job: "seldom", Due: time.Unix(0, 0)})
	list := s.List()
	require.Equal(t, 5, list.Dropped)
	require.Len(t, list.Runs, runs.MaxPerJob+1)
	require.Equal(t, time.Unix(6, 0), list.Runs[runs.MaxPerJob-1].Due)
}
