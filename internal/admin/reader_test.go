package admin_test

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestReaderJobs(t *testing.T) {
	b := newBackends(t)
	guarded, stopped := hourly("guarded", "west"), hourly("stopped", "east")
	guarded.Secrets, stopped.Paused = map[string]string{"KEY": "key"}, true
	for _, j := range []job.Job{hourly("team/plain", "east"), hourly("paused", "east"), hourly("aside", "east"), hourly("deleted", "east"), guarded, stopped} {
		b.define(j)
	}
	b.put(b.kafka.Topics.Names.Jobs(), "deleted", nil, nil)
	value, err := topic.EncodeState(jobstate.JobState{Job: "paused", Paused: true})
	b.put(b.kafka.Topics.Names.State(), "paused", value, err)
	home := topic.Partition("aside", b.kafka.Topics.Shards)
	value, err = topic.EncodeShard(topic.ShardRecord{Shard: home, Aside: []topic.Aside{{Job: "aside", Reason: run.ReasonOversized}}})
	b.putAt(b.kafka.Topics.Names.State(), home, topic.ShardKey, value, err)
	b.define(hourly("unreadable", "east"))
	b.put(b.kafka.Topics.Names.State(), "unreadable", []byte(`{"v":99}`), nil)

	list := func(cluster string) (lines []string) {
		for _, j := range answer(b, func(r admin.Reader) ([]jobs.JobStatus, error) {
			return r.Jobs(t.Context(), jobs.Filter{Cluster: cluster})
		}) {
			lines = append(lines, fmt.Sprintf("%s v%d paused=%t aside=%s due=%t", j.Job.Job.Name, j.V, j.Paused, j.Aside, j.Next.After(b.now)))
		}
		return lines
	}
	require.Equal(t, []string{
		"aside v1 paused=false aside=oversized due=false",
		"guarded v2 paused=false aside= due=true",
		"paused v1 paused=true aside= due=false",
		"stopped v1 paused=true aside= due=false",
		"team/plain v1 paused=false aside= due=true",
		"unreadable v1 paused=false aside=unreadable_state due=false",
	}, list(""))
	require.Len(t, list("west"), 1)
	require.Empty(t, list("north"))

	require.Equal(t, "ann", answer(b, func(r admin.Reader) (topic.Job, error) { return r.Job(t.Context(), "team/plain") }).AppliedBy)
	_, err = same(b, func(r admin.Reader) (topic.Job, error) { return r.Job(t.Context(), "deleted") })
	require.Equal(t, &jobs.NotFoundError{Job: "deleted"}, err)
}

// runsInEachState writes a run of job a in each state, one minute apart.
func runsInEachState(b *backends) map[run.State]run.ID {
	b.define(hourly("a", "east"))
	ids := map[run.State]run.ID{run.StateDead: b.died("a", 30).ID}
	finished := func(s run.State) run.Event {
		return run.Event{Type: run.EventFinished, By: "w1", Outcome: &run.Outcome{State: s}}
	}
	for i, c := range []struct {
		state run.State
		last  run.Event
	}{
		{run.StateQueued, run.Event{Type: run.EventReturned}},
		{run.StateClaimed, run.Event{Type: run.EventClaimed, By: "w1"}},
		{run.StateStarted, run.Event{Type: run.EventStarting, By: "w1"}},
		{run.StateWaiting, run.Event{Type: run.EventRetrying, NotBefore: b.now}},
		{run.StateSucceeded, finished(run.StateSucceeded)},
		{run.StateFailed, finished(run.StateFailed)},
		{run.StateTimedOut, finished(run.StateTimedOut)},
		{run.StateLost, finished(run.StateLost)},
		{run.StateCancelled, run.Event{Type: run.EventEnded, State: run.StateCancelled}},
		{run.StateSkipped, run.Event{Type: run.EventEnded, State: run.StateSkipped, Reason: run.ReasonStartDeadline}},
	} {
		r := b.scheduled("a", 29-i)
		b.events(r, run.Event{Type: run.EventEnqueued, Trigger: run.TriggerSchedule}, c.last)
		ids[c.state] = r.ID
	}
	return ids
}

func TestReaderRuns(t *testing.T) {
	b := newBackends(t)
	ids := runsInEachState(b)
	other := b.died("b", 20) // due together with the newest of a
	list := func(f runs.Filter) runs.List {
		return answer(b, func(r admin.Reader) (runs.List, error) { return r.Runs(t.Context(), f) })
	}
	require.Len(t, list(runs.Filter{}).Runs, 12)
	require.Len(t, list(runs.Filter{Since: b.ago(22)}).Runs, 4)
	newest := list(runs.Filter{Limit: 2}).Runs
	require.Equal(t, []run.ID{ids[run.StateSkipped], other.ID}, []run.ID{newest[0].ID, newest[1].ID})
	require.Equal(t, runs.List{Runs: []ledger.Run{}, Known: true}, list(runs.Filter{Job: "b", States: []run.State{run.StateQueued}}))
	require.False(t, list(runs.Filter{Job: "nobody"}).Known)
}

func TestReaderRun(t *testing.T) {
	b := newBackends(t)
	dead := b.died("a", 5)
	find := func(prefix string) (ledger.Run, error) {
		return same(b, func(r admin.Reader) (ledger.Run, error) { return r.Run(t.Context(), prefix) })
	}
	for _, prefix := range []string{string(dead.ID), strings.ToUpper(string(dead.ID[:8]))} {
		r, err := find(prefix)
		require.NoError(t, err)
		require.Equal(t, dead, runs.RefOf(&r))
		require.Equal(t, 3, r.Attempts[0].Outcome.ExitCode)
	}
	_, err := find("FFFF0000")
	require.Equal(t, &runs.NotFoundError{Prefix: "FFFF0000"}, err)

	// The job's state only contains one of two runs with the same prefix.
	twins := []runs.Ref{b.scheduled("a", 4), b.scheduled("a", 3)}
	for i := range twins {
		twins[i].ID = run.ID(fmt.Sprint("abcd", i)) + twins[i].ID[5:]
		b.events(twins[i], run.Event{Type: run.EventSkipped, Reason: run.ReasonOverlap})
	}
	value, err := topic.EncodeState(jobstate.JobState{Job: "a", Recent: []jobstate.Summary{{ID: twins[1].ID, Due: twins[1].Due, State: run.StateSkipped, EndedAt: b.now}}})
	b.put(b.kafka.Topics.Names.State(), "a", value, err)
	_, err = find("abcd")
	require.Equal(t, &runs.AmbiguousError{Prefix: "abcd", Runs: twins}, err)
}

// TestStateWords checks that each word selects the same runs in the readers, which the
// commands use, in the API's search and on the page.
func TestStateWords(t *testing.T) {
	b := newBackends(t)
	ids := runsInEachState(b)
	groups := map[string][]run.State{
		"running":    {run.StateStarted},
		"unstarted":  {run.StateQueued, run.StateClaimed, run.StateWaiting},
		"unfinished": {run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting},
		"failed":     {run.StateFailed, run.StateTimedOut, run.StateLost, run.StateDead},
	}
	require.Len(t, runs.StateWords(), len(ids)+3)
	for _, word := range runs.StateWords() {
		states, err := runs.ParseStates(word)
		require.NoError(t, err)
		listed := map[string]string{"readers": b.json(answer(b, func(r admin.Reader) (runs.List, error) {
			return r.Runs(t.Context(), runs.Filter{States: states})
		}))}
		for _, path := range statePaths() {
			var status int
			status, listed[path] = b.send(http.MethodGet, path+word, "")
			require.Equal(t, http.StatusOK, status, path+word)
		}
		for where, text := range listed {
			for state, id := range ids {
				selected := string(state) == word || slices.Contains(groups[word], state)
				require.Equal(t, selected, strings.Contains(text, string(id)), "a %s run in %s%s", state, where, word)
			}
		}
	}
	_, err := runs.ParseStates("dead", "broken")
	require.ErrorContains(t, err, strings.Join(runs.StateWords(), ", "))
	for _, path := range statePaths() {
		status, text := b.send(http.MethodGet, path+"broken", "")
		require.Contains(t, []int{http.StatusBadRequest, http.StatusUnprocessableEntity}, status, path)
		require.Contains(t, text, strings.Join(runs.StateWords(), ", "), path)
	}
}

func statePaths() []string {
	return []string{"/runs?state=", "/api/v1/runs?state=", "/api/v1/ledger?since=2020-01-01T00:00:00Z&state="}
}

func TestReaderDeadLetterMarks(t *testing.T) {
	b := newBackends(t)
	want := map[run.ID]ledger.Marks{b.died("a", 60).ID: {}}
	repeat := func(deadRun runs.Ref, request string, events ...run.Event) run.ID {
		deadRun.ID = run.NewID(deadRun.Job, deadRun.Due, request)
		for _, e := range events {
			e.At, e.Trigger = b.now, cmp.Or(e.Trigger, run.TriggerRequeue)
			b.events(deadRun, e)
		}
		return deadRun.ID
	}
	d := b.died("a", 59)
	want[d.ID] = ledger.Marks{Requeued: true, RequeuedAs: repeat(d, "q", run.Event{Type: run.EventEnqueued, Original: d.ID})}
	d = b.died("a", 58)
	want[d.ID] = ledger.Marks{Requeued: true, RequeuedAs: repeat(d, "q", run.Event{Type: run.EventDeferred, Trigger: run.TriggerReplay, Original: d.ID})}
	d = b.died("b", 57)
	b.events(d, run.Event{Type: run.EventDiscarded, State: run.StateDead, At: b.now})
	want[d.ID] = ledger.Marks{Discarded: true}

	d = b.died("a", 56) // skipped at once, and then after waiting
	repeat(d, run.RequeueID(d.ID, 0), run.Event{Type: run.EventSkipped, Reason: run.ReasonQueueFull, Original: d.ID})
	repeat(d, run.RequeueID(d.ID, 1), run.Event{Type: run.EventDeferred, Original: d.ID})
	b.readers() // so that the history reads the original from its file
	repeat(d, run.RequeueID(d.ID, 1), run.Event{Type: run.EventSkipped, Reason: run.ReasonReplaced})
	want[d.ID] = ledger.Marks{SkippedRequeues: 2}

	d = b.died("a", 55) // a request alone marks nothing
	_, err := b.steer.As(ann()).Discard(t.Context(), d, requests.SendOptions{})
	require.NoError(t, err)
	want[d.ID] = ledger.Marks{}

	d = b.scheduled("b", 54) // a manual run that an earlier release requeued
	d.ID = run.NewID(d.Job, d.Due, "manual")
	b.events(d, run.Event{Type: run.EventEnded, State: run.StateDead, Trigger: run.TriggerManual})
	b.letter(b.kafka.Topics.Names.DeadOf("east"), run.DeadLetter{At: d.Due, Run: &run.Run{ID: d.ID, Job: d.Job, Due: d.Due}})
	b.readers()
	want[d.ID] = ledger.Marks{Requeued: true, RequeuedAs: repeat(d, "q", run.Event{Type: run.EventEnqueued})}

	got := map[run.ID]ledger.Marks{}
	for _, l := range answer(b, func(r admin.Reader) (dead.Page, error) { return r.DeadLetters(t.Context(), dead.Filter{}) }).Letters {
		got[l.Run.ID] = l.Marks
	}
	require.Equal(t, want, got)
	open := answer(b, func(r admin.Reader) (dead.Page, error) {
		return r.DeadLetters(t.Context(), dead.Filter{Waiting: true})
	})
	require.Equal(t, 3, open.Total)
}

// TestReaderDeadLetterOlderThanTheLedger checks that a letter is not open if the event that
// settled it may have been deleted, as Kafka does earlier than with the letters of a quiet
// topic. The history is built afterwards.
func TestReaderDeadLetterOlderThanTheLedger(t *testing.T) {
	b := newBroker(t)
	old := b.died("a", 9)
	b.events(old, run.Event{Type: run.EventDiscarded, State: run.StateDead})
	var before kadm.Offsets
	for p, end := range b.ends[b.kafka.Topics.Names.Events()] {
		before.AddOffset(b.kafka.Topics.Names.Events(), p, end, -1)
	}
	_, err := kadm.NewClient(b.kafka.Topics.Client).DeleteRecords(t.Context(), before)
	require.NoError(t, err)
	recent := b.died("a", 5)
	b.serve()
	list := func(f dead.Filter) []dead.Letter {
		return answer(b, func(r admin.Reader) (dead.Page, error) { return r.DeadLetters(t.Context(), f) }).Letters
	}
	require.True(t, list(dead.Filter{Run: old.ID})[0].Expired)
	open := list(dead.Filter{Waiting: true})
	require.Len(t, open, 1)
	require.Equal(t, recent, open[0].Ref())
}

func TestReaderDeadLetterFilters(t *testing.T) {
	b := newBackends(t)
	first := b.died("a", 9)
	b.died("a", 8)
	b.died("b", 8)
	n := b.kafka.Topics.Names
	for i, by := range []string{"s1", "s2"} { // one record, read by two members; a notice with two targets
		b.letter(n.Dead(), run.DeadLetter{At: b.ago(6 + i), By: by, Reason: "no JSON, says " + by, Topic: n.Jobs(), Offset: 7})
		b.letter(n.Dead(), run.DeadLetter{At: b.ago(5), Reason: "not delivered to " + by, Topic: n.Notices(), Offset: 7})
	}
	b.letter(n.DeadOf("west"), run.DeadLetter{At: b.ago(4), Reason: "no JSON", Topic: n.Runs("west")})
	list := func(f dead.Filter) (dead.Page, error) {
		return same(b, func(r admin.Reader) (dead.Page, error) { return r.DeadLetters(t.Context(), f) })
	}
	for f, want := range map[*dead.Filter]int{
		{}: 7, {Job: "a"}: 2, {Run: first.ID}: 1, {Cluster: "west"}: 1, {Cluster: "north"}: 0, {Reason: "json"}: 2, {Reason: "says s2"}: 1, {Since: b.ago(8)}: 6,
	} {
		page, err := list(*f)
		require.NoError(t, err)
		require.Len(t, page.Letters, want, "%+v", f)
		require.Equal(t, want, page.Total)
	}
	all, err := list(dead.Filter{})
	require.NoError(t, err)
	require.Equal(t, first.ID, all.Letters[6].Run.ID, "newest first")
	var paged []dead.Letter
	for p, more := (paging.Page{Limit: 2}), true; more; more = p.After != "" {
		page, err := list(dead.Filter{Page: p})
		require.NoError(t, err)
		paged, p.After = append(paged, page.Letters...), page.Next
	}
	require.Equal(t, all.Letters, paged)
	_, err = list(dead.Filter{Page: paging.Page{After: "junk"}})
	require.Equal(t, &paging.CursorError{Cursor: "junk"}, err)
}

func TestReaderMembers(t *testing.T) {
	b := newBackends(t)
	for _, m := range []member.Heartbeat{
		{ID: "s1", Role: member.RoleScheduler, Shards: []int32{1}},
		{ID: "w1", Role: member.RoleWorker, Cluster: "east"},
		{ID: "w2", Role: member.RoleWorker, Cluster: "east", Leaving: true},
	} {
		m.Incarnation, m.Seq, m.At, m.StartedAt = 1, 1, b.now, b.now
		value, err := topic.EncodeHeartbeat(m)
		b.put(b.kafka.Topics.Names.Members(), m.ID, value, err)
	}
	for all, want := range map[bool]int{false: 2, true: 3} {
		roster := answer(b, func(r admin.Reader) (member.Roster, error) {
			return r.Members(t.Context(), members.Filter{All: all, Runs: true})
		})
		require.Len(t, roster.Members, want)
		require.Equal(t, []int32{0}, roster.Unowned)
	}
}

func TestReaderNotices(t *testing.T) {
	b := newBackends(t)
	for i, n := range []run.Notice{
		{Type: run.NoticeTold, ID: "n1", Job: "a", When: job.WhenFailed, To: []string{"chat", "pager"}},
		{Type: run.NoticeDelivered, ID: "n1", Job: "a", Target: "chat", By: "server"},
		{Type: run.NoticeTold, ID: "n2", Job: "b", When: job.WhenLate, To: []string{"chat"}},
	} {
		n.At = b.ago(3 - i)
		value, err := topic.EncodeNotice(n)
		b.put(b.kafka.Topics.Names.Notices(), n.Job, value, err)
	}
	b.put(b.kafka.Topics.Names.Notices(), "a", []byte("no JSON"), nil)
	list := func(f auditlog.Filter) []auditlog.Entry {
		return answer(b, func(r admin.Reader) (auditlog.Page, error) { return r.Notices(t.Context(), f) }).Entries
	}
	for f, want := range map[auditlog.Filter]int{{}: 3, {Job: "a"}: 2, {By: "server"}: 1, {Since: b.ago(2)}: 2} {
		require.Len(t, list(f), want, "%+v", f)
	}
	joined := notices.Join(list(auditlog.Filter{}))
	require.Equal(t, []string{"n1", "n2"}, []string{joined[0].ID, joined[1].ID})
	require.Equal(t, []string{"chat"}, slices.Collect(maps.Keys(joined[0].Settled)))
}

// TestReaderAudit has more entries than a page of the API.
func TestReaderAudit(t *testing.T) {
	b := newBackends(t)
	for i := range 510 {
		value, err := topic.EncodeAudit(audit.Record{
			ID: strconv.Itoa(i), At: b.ago(i / 100), By: []string{"ann", "bob"}[i%2], Role: access.Admin, Via: access.CLI, Action: audit.JobPause, Job: "a",
		})
		b.put(b.kafka.Topics.Names.Audit(), "a", value, err)
	}
	list := func(f auditlog.Filter) auditlog.Page {
		return answer(b, func(r admin.Reader) (auditlog.Page, error) { return r.Audit(t.Context(), f) })
	}
	require.Len(t, list(auditlog.Filter{}).Entries, 510)
	require.Len(t, list(auditlog.Filter{By: "bob", Since: b.ago(1)}).Entries, 100)
	first := list(auditlog.Filter{Page: paging.Page{Limit: 505}})
	rest := list(auditlog.Filter{Page: paging.Page{After: first.Next}})
	require.Len(t, rest.Entries, 5)
	require.Empty(t, rest.Next)
}

func TestReaderJobsByName(t *testing.T) {
	b := newBackends(t)
	follower := hourly("follower", "east")
	follower.Schedule, follower.Needs = "", []job.Need{{Job: "leader"}}
	for _, j := range []job.Job{hourly("leader", "east"), follower, hourly("team/other", "west")} {
		b.define(j)
	}
	skipped := b.now.Truncate(time.Hour).Add(time.Hour)
	value, err := topic.EncodeState(jobstate.JobState{Job: "leader", Adjustments: jobstate.Adjustments{Skip: skipped}})
	b.put(b.kafka.Topics.Names.State(), "leader", value, err)

	list := func(f jobs.Filter) []jobs.JobStatus {
		return answer(b, func(r admin.Reader) ([]jobs.JobStatus, error) { return r.Jobs(t.Context(), f) })
	}
	all := list(jobs.Filter{})
	require.Equal(t, skipped.Add(time.Hour), all[0].Next, "the follower loses the due time that its leader skips")
	names := []string{"team/other", "missing", "follower", "follower"}
	require.Equal(t, []jobs.JobStatus{all[0], all[2]}, list(jobs.Filter{Names: names}))
	require.Equal(t, all[2:], list(jobs.Filter{Names: names, Cluster: "west"}))
	require.Empty(t, list(jobs.Filter{Names: []string{"no such job"}}))

	for _, from := range []admin.Inspector{b.kafka, b.client.Reader()} {
		states, err := from.JobStates(t.Context(), jobs.Filter{Names: names[1:]})
		require.NoError(t, err)
		require.Len(t, states.Jobs, 1)
		require.Equal(t, all[0].Next, states.Jobs[0].Next)
	}
}

// TestStatusOfManyLateJobs has more jobs than a sample keeps, and than a shard decodes at a time.
func TestStatusOfManyLateJobs(t *testing.T) {
	const count = 600
	b := newBackends(t)
	for i := range count {
		j := hourly(fmt.Sprintf("job-%03d", i), "east")
		if i >= count-2 {
			j.Cluster = "west"
		}
		value, err := topic.EncodeJob(topic.Job{AppliedAt: b.now.Add(-24 * time.Hour), Job: j})
		b.put(b.kafka.Topics.Names.Jobs(), j.Name, value, err)
		value, err = topic.EncodeState(jobstate.JobState{Job: j.Name, Through: b.now.Add(-3 * time.Hour), Paused: i%3 == 0})
		b.put(b.kafka.Topics.Names.State(), j.Name, value, err)
	}
	s := answer(b, func(r admin.Reader) (status.Status, error) { return r.Status(t.Context()) })
	require.Equal(t, []int{count, 400, 200}, []int{s.Counts.Jobs, s.Counts.Late, s.Counts.Paused})
	require.Equal(t, "job-001", s.Jobs[0].Job)
	problems := fmt.Sprint(s.Problems)
	require.Contains(t, problems, "cluster east has no live worker, so these jobs wait: job-001, job-002, job-004 and more")
	require.Contains(t, problems, "cluster west has no live worker, so these jobs wait: job-598, job-599 ")

	sample, err := jobs.ReadSample(t.Context(), b.kafka.Topics, status.FactsOf)
	require.NoError(t, err)
	require.Len(t, sample.Jobs, 2*jobs.MaxTroubled+2, "the first late and paused ones of east, and those of west")
}

func TestReaderJobsOfASelector(t *testing.T) {
	b := newBackends(t)
	for _, c := range [][2]string{{"etl/a", `"data"`}, {"etl/moved", `"data"`}, {"etl/moved", "web"}, {"site", "web"}, {"site", `"data"`}} {
		j := hourly(c[0], "east")
		j.Labels = map[string]string{"team": c[1]}
		b.define(j)
	}
	selected := func(s jobs.Selector) []string {
		return answer(b, func(r admin.Reader) (names []string, err error) {
			statuses, err := r.Jobs(t.Context(), s.Filter())
			for i := range statuses {
				if j := &statuses[i].Job.Job; s.Match(j) {
					names = append(names, j.Name)
				}
			}
			return names, err
		})
	}
	require.Equal(t, []string{"etl/a", "site"}, selected(jobs.Selector{Labels: map[string]string{"team": `"data"`}}))
	require.Equal(t, []string{"etl/moved"}, selected(jobs.Selector{Labels: map[string]string{"team": "web"}}))
	require.Equal(t, []string{"etl/a", "etl/moved"}, selected(jobs.Selector{Names: []string{"etl/*"}}))
	require.Empty(t, selected(jobs.Selector{Names: []string{"none/*"}}))
}
