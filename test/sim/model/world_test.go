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

func TestRareHistoriesAgreeWithTheModel(t *testing.T) {
	for name, seed := range map[string]uint64{
		"a handler becomes an ordinary dependant":            1058,
		"a timer misses all hosts":                           1106,
		"the backfill of a missed due time is cancelled":     1606,
		"a teardown waits for a repair with depends_on_past": 1626,
		"the backfill of a missed due time is not needed":    1672,
		"nothing stands in for a cancelled repair":           1765,
		"a due time fans out when a repair could start":      1798,
		"a plain backfill adopts a chained run":              1385,
		"a need was not needed, and is forgotten":            1589,
		"a chain cancels a run that was not needed":          3153,
		"a chain skips a handler for another cause":          3191,
		"a teardown without room misses with its need":       3643,
		"a query without room waits for a chained run":       50063,
		"a teardown waits behind an excluded due time":       50470,
		"a missed handler had nothing to handle":             863758591,
		"a host is down when a blackout holds its run":       700130,
		"a backfill of a paused handler is not needed":       700245,
		"a chain skips the need whose output a run has":      700341,
		"due times wait for a job that is far behind":        700562,
		"a need is repeated while a repair waits":            700802,
		"a failure is told before the holiday":               810252,
		"the stand-in of a repair is being backfilled":       810306,
		"a job has as many backfills as it may":              810477,
		"a chain adopts a requeue, and skips its need":       810490,
		"a missed teardown becomes an ordinary dependant":    810759,
		"the due time before the previous one is repeated":   920035,
		"a repair loses a run to a plain backfill":           920435,
		"a backfill leaves out a holiday further up":         700292,
		"the older of two backfills fails on a host":         920460,
		"a need reads the first query after an outage alone": 920682,
		"a missed teardown has a stand-in in a repair":       358083511,
		"a repair waits for a host before a holiday":         645964070,
		"a need is repeated after its stand-in was skipped":  644914177,
		"a forgotten failure is not in the new schedule":     11000283,
		"a plain backfill of a lost handler is not needed":   11000591,
		"a chain is cancelled after a plain backfill":        853674483,
		"an edit changes a need that was met long ago":       312483777,
		"with depends_on_past, a backfill adopts a repair":   354788350,
		"a timer waits while earlier due times have no room": 847919058,
		"a slow run outlasts two backfills of its due time":  520419361,
		"a series that a follower skipped has no stand-in":   500692700,
		"a need gets an output after a backfill is sent":     660036678,
		"a follower runs out of room on a holiday":           404271054,
		"a success that a repair has brought is repeated":    1069663550,
		"a chain takes back a success in the same instant":   547837351,
		"a need is edited while a pause holds a timer's run": 88942745,
		"a backfill hears of a skip before the holiday":      773110800,
	} {
		t.Run(name, func(t *testing.T) { newWorld(t, seed, withAdmission(seed)).play() })
	}
	for name, seed := range map[string]uint64{
		"a backfill overtakes a run that a chain has released": 1225,
		"the newest due time of a follower does not count":     1443,
		"a postponed due time is a week old when it is ready":  645964005,
		"a handler's need has forgotten only its output":       670016416,
	} {
		t.Run(name, func(t *testing.T) { newWorld(t, seed, features{hosts: true}).play() })
	}
	t.Run("a paused follower asks when no query has room", func(t *testing.T) { newWorld(t, 2020, features{}).play() })
	t.Run("a backfill leaves out the jobs between two", func(t *testing.T) { newWorld(t, 712000406, features{flags: true}).play() })
	t.Run("a chain leaves out a failure that is forgotten", func(t *testing.T) { newWorld(t, 319438232, features{flags: true}).play() })
	for name, seed := range map[string]uint64{
		"a backfill ignores the needs of a run in a blackout": 170613069,
		"a need gets a new schedule after a series of skips":  610000474,
		"match: all reaches back before a new schedule":       672000473,
		"a backfill adopts its last due time first":           672001234,
		"a due time with no host left has other parameters":   712000470,
		"another backfill succeeds before a repair's turn":    712000738,
		"a repair finds a run that waits for a blackout":      967134562,
		"a teardown asks before a repair reaches its need":    672000642,
	} {
		f := withAdmission(seed)
		f.flags = true
		t.Run(name, func(t *testing.T) { newWorld(t, seed, f).play() })
	}
}

func withAdmission(seed uint64) features {
	return features{hosts: seed%2 == 0, admission: true, rate: []string{"", "", "100/s"}[seed%3]}
}

// features are what a world has besides needs: each and locks, or limits, timers and repairs.
type features struct {
	hosts, admission bool
	rate             string // of timers
	// flags adds followers with match: all, done_by, and backfills with all their flags.
	flags bool
	// holds adds short deployments.
	holds bool
}

func compare(t *testing.T, of func(seed uint64) features) {
	t.Parallel()
	number := func(name string) uint64 { return flag.Lookup(name).Value.(flag.Getter).Get().(uint64) }
	var checked, repaired uint64
	for seed := number("first"); seed < number("first")+number("seeds"); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			f := of(seed)
			f.flags = true
			w := newWorld(t, seed, f)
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
