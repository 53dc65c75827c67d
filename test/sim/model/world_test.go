package model

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestMain(m *testing.M) {
	flag.Uint64("first", 1, "the first seed")
	flag.Uint64("seeds", 200, "how many")
	m.Run()
}

func TestShardsAgreeWithTheModel(t *testing.T) {
	compare(t, func(uint64) features { return features{} })
}

func TestHostsAndLocksAgreeWithTheModel(t *testing.T) {
	compare(t, func(uint64) features { return features{hosts: true} })
}

func TestStartsAndRepairsAgreeWithTheModel(t *testing.T) {
	compare(t, withAdmission)
}

func withAdmission(seed uint64) features {
	return features{hosts: seed%2 == 0, admission: true, rate: []string{"", "", "100/s"}[seed%3]}
}

// features are what a world has besides needs: each and locks, or limits, timers and repairs.
type features struct {
	hosts, admission bool
	rate             string // of timers
	// holds adds short deployments.
	holds bool
}

func compare(t *testing.T, of func(seed uint64) features) {
	t.Parallel()
	number := func(name string) uint64 { return flag.Lookup(name).Value.(flag.Getter).Get().(uint64) }
	var checked, repaired uint64
	for seed := number("first"); seed < number("first")+number("seeds"); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, seed, of(seed))
			w.play()
			checked, repaired = checked+w.checked, repaired+w.repaired
		})
	}
	t.Logf("figure: %d needs were decided as in the model", checked)
	require.Greater(t, checked, 5*(number("seeds")-1))
	if of(0).admission {
		require.GreaterOrEqual(t, repaired, number("seeds")-1, "due times that repairs have run")
	}
}

// world has the real shards, and the model beside them.
type world struct {
	model
	hostModel
	features
	*rand.Rand
	t      *testing.T
	now    time.Time
	names  []string // each after its needs
	owners [2]*owner
	limit  int // of waiting runs

	requests int
	resumed  time.Time   // the end of the last outage
	chains   []time.Time // when each chain of runs was requested
	// rescheduled is the day of the last edit of a schedule.
	rescheduled int
	// edited has the day on which the needs of each job last changed.
	edited            map[*modelJob]int
	cancelled         map[string]bool
	checked, repaired uint64
	trace             []string
	// ledger is what the planner knows, or nil if an edit has outdated that. It has the logs up to owner.folded.
	ledger *chain.Facts
	// afterOutage says that no scheduler was running yesterday.
	afterOutage bool
}

// owner is a shard with its topics. log holds the events, of which it has taken those before read.
type owner struct {
	cfg    shard.Config
	core   *shard.Shard
	states map[string]jobstate.JobState
	timers map[string][]byte
	log    []run.Logged
	read   int
	folded int
	inbox  []shard.Input
}

func dayAt(day int) time.Time { return time.Date(2026, 1, day, 0, 0, 0, 0, time.UTC) }

func (w *world) dueOf(at time.Time) int {
	if i := slices.IndexFunc(w.chains, at.Equal); i >= 0 {
		return -1 - i
	}
	return at.Day()
}

func newWorld(t *testing.T, seed uint64, f features) *world {
	w := &world{
		model: model{jobs: map[string]*modelJob{}}, Rand: rand.New(rand.NewPCG(seed, 1)), t: t, now: dayAt(0).Add(time.Hour),
		edited: map[*modelJob]int{}, cancelled: map[string]bool{},
	}
	if w.features = f; f.hosts {
		w.permits = pick(w, 1, 2)
	}
	n := pick(w, 2, 3)
	w.limit = pick(w, n, 100)
	limits := needs.Limits{Waiting: w.limit, Queries: pick(w, n, 1000), Chains: n, Results: n, Outputs: n, EndedChains: n}
	for i := range w.owners {
		w.owners[i] = &owner{cfg: shard.Config{Shard: int32(i), By: "s1", Limits: limits}, states: map[string]jobstate.JobState{}, timers: map[string][]byte{}}
		w.takeOver(w.owners[i])
	}
	for i := range 2 + w.IntN(4) {
		w.addJob(string(rune('a' + i)))
	}
	w.nextDays(1)
	return w
}

// play acts and judges until the last day.
func (w *world) play() {
	for w.today < lastDay-10 {
		w.act()
		for lines := 0; lines < len(w.trace); w.pollTimers() { // queries that had no room are repeated
			lines = len(w.trace)
			w.pass(3 * time.Minute)
		}
		w.judgeRest()
		w.judgeParts()
		w.judgeResults()
		w.judgeDeadlines()
	}
}

func pick[T any](w *world, of ...T) T { return of[w.IntN(len(of))] }

func (w *world) say(format string, args ...any) {
	w.trace = append(w.trace, w.now.Format("02 15:04 ")+fmt.Sprintf(format, args...))
}

func (w *world) must(ok bool, r *modelRun, format string, args ...any) {
	if ok {
		return
	}
	if r != nil {
		format = fmt.Sprintf("%s@%d (%s): ", r.job.def.Name, r.due, r.trigger) + format
	}
	w.t.Fatalf("%s\nlimits %+v\n%s", fmt.Sprintf(format, args...), w.owners[0].cfg.Limits, strings.Join(w.trace, "\n"))
}

func (w *world) ownerOf(name string) *owner { return w.owners[int(name[0])%len(w.owners)] }

func (o *owner) append(ev run.Event) {
	o.log = append(o.log, run.Logged{Event: ev, Offset: int64(len(o.log))})
}

// stored returns st as it is read from its record. To encode each state that a shard writes would double the test's time.
func (w *world) stored(st jobstate.JobState) jobstate.JobState {
	value, err := topic.EncodeState(st)
	require.NoError(w.t, err)
	decoded, err := topic.DecodeState(value)
	require.NoError(w.t, err)
	return decoded
}

// takeOver builds a shard again from its records.
func (w *world) takeOver(o *owner) {
	from := int64(0)
	if o.core != nil {
		from = o.core.ReplayFrom()
	}
	o.core = shard.New(o.cfg, nil)
	for _, name := range slices.Sorted(maps.Keys(o.states)) {
		st := w.stored(o.states[name])
		o.core.Restore(&st)
		if j := w.jobs[name]; j != nil {
			o.inbox = append(o.inbox, shard.JobChanged{Name: name, Job: new(j.def), Replayed: true})
		}
	}
	for _, r := range o.log[from:] {
		o.core.Replay(r)
	}
	o.core.EndReplay(int64(o.read), from)
	o.inbox = append(o.inbox, shard.JobsLoaded{}, w.heartbeats(), w.loadTimers(o), shard.TimersRead{AsOf: w.now})
	w.step(o)
}

// step lets a shard take its requests and some of its events.
func (w *world) step(o *owner) {
	inputs := o.inbox
	o.inbox = nil
	for end := min(len(o.log), o.read+pick(w, 3, 1000)); o.read < end; o.read++ {
		inputs = append(inputs, shard.Reported(o.log[o.read]))
	}
	f := o.core.Step(append(inputs, shard.EventsRead{Next: int64(o.read)}), w.now)
	for _, st := range f.States {
		o.states[st.Job] = st
	}
	topic.EncodeTimers(&f, func(key string, value []byte, _ error) { o.timers[key] = value })
	given := map[run.ID]map[string]string{}
	for _, q := range f.Enqueue {
		w.must(!w.jobs[q.Run.Job].onHold, nil, "%s starts during its hold", q.Run.Job)
		given[q.Run.ID] = q.Run.Inputs
	}
	for _, ev := range f.Events {
		o.append(ev)
		w.say("  %s %s@%d %s %s %s %s%s", ev.Type, ev.Job, w.dueOf(ev.Due), ev.Host, ev.Trigger, ev.Backfill, ev.Reason, w.describe(ev.Need))
		if !w.judgePart(&ev, given[ev.Run]) {
			w.judge(&ev, given[ev.Run])
		}
	}
	for i := range f.Notices {
		w.judgeNotice(&f.Notices[i])
	}
	for _, sig := range f.Signals {
		if sig.Signal.Answer != nil {
			w.noteAnswer(&sig)
		}
		w.ownerOf(sig.Job).append(sig)
	}
}

func (w *world) describe(s *run.NeedStatus) string {
	if s == nil {
		return ""
	}
	return fmt.Sprintf(": %s@%d is %s, %s, blocked %t", s.Job, w.dueOf(s.Due), s.Result, s.Verdict, s.Blocked)
}

// pass lets time pass, in which the shards take steps in any order.
func (w *world) pass(d time.Duration) {
	until := w.now.Add(d)
	for steps := 0; ; steps++ {
		w.must(steps < 100_000, nil, "the shards do not come to rest")
		var ready []*owner
		next := until
		for _, o := range w.owners {
			wake, ok := o.core.Wake()
			if o.read < len(o.log) || len(o.inbox) > 0 || ok && !wake.After(w.now) {
				ready = append(ready, o)
			} else if ok && wake.Before(next) {
				next = wake
			}
		}
		switch {
		case len(ready) > 0:
			w.step(pick(w, ready...))
		case w.now.Equal(until):
			return
		default:
			w.now = next
		}
	}
}
