package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/faults/verify"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/observe"
	"github.com/belfry-cron/belfry/test/harness/pagerduty"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

const (
	// wellFor is for how many seconds in a row all must be well before an attacked arm ends.
	wellFor = 4
	// settle bounds each wait for the last runs to end.
	settle = 2 * time.Minute
)

func workers() []string { return []string{"worker-1", "worker-2", "worker-3"} }

func members() []string { return append(workers(), "scheduler-1", "scheduler-2", "scheduler-3") }

// arm is one life of a Belfry in the lab, attacked or not, with what watches it.
type arm struct {
	*site.Installation

	lab       *lab
	e         *experiment
	o         options
	attacked  bool
	deeds     []*deed
	desk      *pagerduty.Server
	pagerduty *httptest.Server     // shows desk
	watch     *observe.Stack       // nil if Prometheus is not installed
	verifier  *verify.Verifier     // nil unless a probe counts messages
	exporter  *httptest.Server     // shows the metrics of verifier
	timers    []check.TimerRequest // those that were sent
	ports     map[string]string    // where members show their metrics
	began     time.Time
	skews     map[string]time.Duration // by member, in its second life

	mu      sync.Mutex
	seconds []second
	behind  int // how many seconds there were when runs were last seen behind
	// How many there were when somebody last answered.
	partitions, shards int
	// answered is the last second if Kafka answered in it.
	answered *second
}

// newArm makes the folder of an arm in the lab. begin starts it.
func (l *lab) newArm(e *experiment, o options, pair int, attacked bool) (*arm, error) {
	name := fmt.Sprintf("%s-%d-%s", e.name, pair, group(attacked))
	if e.uses("exceed") { // a pair that is repeated with a lower rate must not find the journal of the last one
		name = fmt.Sprintf("%s-at-%d", name, o.rate)
	}
	i, err := site.NewInstallation(filepath.Join(l.dir, name), l.bin, l.client, name+".")
	if err != nil {
		return nil, err
	}
	l.arm = &arm{Installation: i, lab: l, e: e, o: o, attacked: attacked, desk: &pagerduty.Server{}, ports: map[string]string{}, began: testbed.Now()}
	l.arm.pagerduty = httptest.NewServer(l.arm.desk)
	return l.arm, nil
}

// stop ends all processes of the arm.
func (a *arm) stop() {
	if a.watch != nil {
		a.watch.Stop()
	}
	if a.exporter != nil {
		a.exporter.Close()
	}
	a.Stop()
	a.pagerduty.Close()
}

// live runs an arm and returns its figures.
func (l *lab) live(ctx context.Context, e *experiment, o options, pair int, attacked bool) (*figures, error) {
	if err := l.start(ctx, e, o); err != nil {
		return nil, err
	}
	if e.uses("skew") { // the compiler must not run beside the load
		if _, err := l.skewedBinary(ctx); err != nil {
			return nil, err
		}
	}
	a, err := l.newArm(e, o, pair, attacked)
	if err != nil {
		return nil, err
	}
	defer a.stop()
	if err := a.begin(ctx); err != nil {
		return nil, err
	}
	f := &figures{Experiment: e.name, Title: e.Title, Pair: pair, Attacked: attacked, Short: o.short, Rate: o.rate, Shards: o.shards, Kafka: o.version}
	if e.tagged(kafkaOnly) {
		err = a.measureMessages(ctx, f)
	} else {
		err = a.measureRuns(ctx, f)
	}
	if err != nil {
		return nil, err
	}
	if l.kafka == nil {
		return f, nil
	}
	return f, l.kafka.Overseer.Forget(ctx, a.Names.Prefix)
}

// measureRuns carries the experiment out, and has the runs judged.
func (a *arm) measureRuns(ctx context.Context, f *figures) error {
	following, unfollow := context.WithCancel(context.WithoutCancel(ctx))
	var follower sync.WaitGroup
	follower.Go(func() { a.Follow(following, nil) })
	defer follower.Wait()
	defer unfollow()
	if err := testbed.WarmUp(ctx, a.Installation); err != nil {
		return err
	}
	if err := a.warmUpMessages(ctx); err != nil {
		return err
	}
	if err := a.method(ctx, f); err != nil {
		return err
	}
	evidence, err := a.end(ctx, f)
	if err != nil {
		return err
	}
	judged, err := check.Judge(evidence)
	if err != nil {
		return err
	}
	if evidence.Load != nil {
		site.Logf("the backlog needed %s, and runs were late for %s", judged.Backlog.Round(time.Second), judged.Recovery.Round(time.Second))
	}
	f.add(a, &evidence, judged)
	return nil
}

// group names the arms of a pair.
func group(attacked bool) string {
	if attacked {
		return "attacked"
	}
	return "control"
}

// begin starts everything and puts the jobs into force.
func (a *arm) begin(ctx context.Context) error {
	a.Wrappers, a.Binaries, a.skews = map[string][]string{}, map[string]string{}, map[string]time.Duration{}
	if a.e.tagged(kafkaOnly) {
		return a.startVerifier(ctx)
	}
	// With priority, the commands of an overload would leave the brokers no processor time at all.
	if a.lab.apart == nil && !a.e.uses("exceed") {
		a.Nice = testbed.Nice
	}
	if err := a.makeTopics(ctx); err != nil {
		return err
	}
	free, err := observe.Free(len(a.members()) + 2)
	if err != nil {
		return err
	}
	for i, name := range a.members() {
		a.ports[name] = free[i]
		if host := a.lab.hostOf(name); host != nil {
			a.ports[name], a.Wrappers[name] = host.Address+":9391", a.lab.enter(host, name)
		}
		if err := a.start(name); err != nil {
			return err
		}
	}
	if a.e.uses("messages") {
		if err := a.startVerifier(ctx); err != nil {
			return err
		}
	}
	if err := a.startWatch(ctx, free[len(free)-2], free[len(free)-1]); err != nil {
		return err
	}
	if a.e.tagged(timers) {
		if err := a.applyTimerJobs(ctx); err != nil {
			return err
		}
	}
	if a.e.tagged(defaults) {
		return a.Apply(ctx, "jobs.yaml", probeJob(a.Journal))
	}
	return a.Apply(ctx, "jobs.yaml", jobs(a.o.rate, a.Journal, a.e.tagged(diamond)))
}

// makeTopics makes the topics, unless `belfry up` does.
func (a *arm) makeTopics(ctx context.Context) error {
	if a.e.tagged(up) {
		return nil
	}
	create := []string{"topics", "create", "--shards", strconv.Itoa(a.o.shards)}
	if a.e.tagged(timers) {
		create = append(create, "--timers")
	}
	if _, err := a.Run(ctx, create...); err != nil {
		return err
	}
	// An earlier arm may have left all partitions to few brokers.
	return a.lab.kafka.Overseer.Balance(ctx)
}

func (a *arm) start(name string) error {
	if name == up {
		return a.startUp()
	}
	args := []string{"scheduler", "--metrics-addr", a.ports[name]}
	if strings.HasPrefix(name, "worker") {
		args = append([]string{"worker", "--cluster", a.Cluster, "--metrics-addr", a.ports[name]}, a.slotFlags()...)
	}
	if name == server {
		args = []string{"server", "--http", "127.0.0.1:0", "--data", filepath.Join(a.Dir, server), "--metrics-addr", a.ports[name]}
	}
	return a.StartMember(name, args...)
}

// slotFlags returns the flags for the slots of each worker.
func (a *arm) slotFlags() []string {
	switch {
	case a.e.tagged(defaults):
		return nil
	case a.e.tagged(up):
		return []string{"--slots", "48"}
	case a.e.tagged(overload):
		return []string{"--slots", strconv.Itoa(overloadSlots), "--retry-slots", strconv.Itoa(overloadRetrySlots)}
	}
	return []string{"--slots", "48", "--retry-slots", "8"}
}

// members returns those of this arm.
func (a *arm) members() []string {
	if a.e.tagged(kafkaOnly) {
		return nil
	}
	if a.e.tagged(up) {
		return []string{up}
	}
	if a.e.uses("messages") {
		return []string{"worker-1", "scheduler-1"}
	}
	if a.e.tagged(server) {
		return append(members(), server)
	}
	return members()
}

// enter returns the words that start a program on a host with that name.
func (l *lab) enter(host *kafkatest.Host, name string) []string {
	own, script := "-u", "hostname "+name
	if l.names != nil {
		own += "m"
		script += fmt.Sprintf("; mount --bind %q /etc/resolv.conf; export BELFRY_BROKERS=%s", l.resolvConf(), strings.Join(l.kafka.Named(), ","))
	}
	return []string{"nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", host.Space), "--", "unshare", own, "sh", "-ec", script + `; exec "$@"`, name}
}

func (a *arm) startWatch(ctx context.Context, prometheus, alertmanager string) error {
	targets := map[string][]string{}
	if a.lab.kafka != nil {
		targets["kafka"], _ = a.lab.kafka.Exporters()
	}
	if a.exporter != nil {
		targets["verify"] = []string{a.exporter.Listener.Addr().String()}
	}
	for _, name := range a.members() {
		role, _, _ := strings.Cut(name, "-")
		targets["belfry-"+role] = append(targets["belfry-"+role], a.ports[name])
	}
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	a.watch, err = observe.Start(ctx, observe.Options{
		Root: root, Dir: a.Dir, Prometheus: prometheus, Alertmanager: alertmanager, PagerDuty: strings.TrimPrefix(a.pagerduty.URL, "http://"), Targets: targets,
	})
	if errors.Is(err, observe.ErrNotInstalled) {
		site.Logf("no alerts: %v", err)
		return nil
	}
	return err
}

// method measures the load undisturbed, does what the experiment says, undoes it, and
// measures on. The control arm does the same and leaves the attacks out.
func (a *arm) method(ctx context.Context, f *figures) (err error) {
	observing, stop := context.WithCancel(ctx)
	var observer sync.WaitGroup
	observer.Go(func() { a.observe(observing) })
	defer observer.Wait()
	defer stop()
	// An interrupted attack is undone as well.
	defer func() { err = errors.Join(err, a.lab.heal(context.WithoutCancel(ctx))) }()
	f.Began, f.Load = testbed.Now(), testbed.Load()
	stopTimers := a.startTimers(ctx)
	defer func() { err = errors.Join(err, stopTimers()) }()
	if err := site.Wait(ctx, a.o.calm); err != nil {
		return err
	}
	f.Struck = testbed.Now()
	since, whole := f.Struck, true
	for _, step := range a.e.Method {
		if a.e.limit > 0 && time.Since(f.Struck) > a.e.limit {
			break
		}
		if step.words()[0] == doctorFinds {
			f.Expected = append(f.Expected, a.doctor(ctx, step))
			continue
		}
		if step.Type.value == "probe" {
			// Goals need both arms. What must come to pass may need the whole pause.
			if parseGoal(step.words()) != nil || !whole && step.Tolerance.Range[0] > 0 {
				continue
			}
			untimed := step.words()[0] == "refused" // a busy machine is no reason to exceed the slots
			f.Expected = append(f.Expected, expectation{What: step.Name, Tolerance: step.Tolerance.String(), From: since, Until: testbed.Now(), Untimed: untimed, activity: step})
			continue
		}
		since, whole = testbed.Now(), step.pause() <= a.o.pause
		if err := a.act(ctx, &step); err != nil {
			return err
		}
	}
	for _, step := range a.e.Rollbacks {
		if err := a.act(ctx, &step); err != nil {
			return err
		}
	}
	f.Healed = testbed.Now()
	if err := site.Wait(ctx, a.o.after); err != nil {
		return err
	}
	for limit := f.Healed.Add(a.o.mend); a.attacked && a.unwell() && testbed.Now().Before(limit); {
		if err := site.Wait(ctx, time.Second); err != nil {
			return err
		}
	}
	f.Ended = testbed.Now()
	return nil
}

// unwell reports whether runs are behind, or something was amiss in one of the last seconds.
func (a *arm) unwell() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.overdue() > 0 {
		a.behind = len(a.seconds)
	}
	var need needs
	if a.lab.kafka != nil {
		need.controllers = 1
	}
	if a.verifier != nil {
		need.messages = promised
	}
	return amiss(a.seconds, a.behind, need)
}

// needs are the least figures of a steady second. The embedded broker has no controller, and
// most arms have no messages.
type needs struct{ controllers, messages int }

// amiss reports whether one of the last wellFor seconds was not steady. behind is how many
// seconds there were when runs were last behind.
func amiss(seconds []second, behind int, need needs) bool {
	from := max(0, len(seconds)-wellFor)
	return behind > from || slices.ContainsFunc(seconds[from:], func(s second) bool {
		return len(s.Pages) > 0 || s.Unowned > 0 || s.Leaderless > 0 || s.Controller < need.controllers || s.Messages < need.messages
	})
}

func (a *arm) act(ctx context.Context, step *activity) error {
	if a.attacked {
		if err := a.lab.do(ctx, step.words()); err != nil {
			return fmt.Errorf("%s: %w", step.Name, err)
		}
	}
	return site.Wait(ctx, min(step.pause(), a.o.pause))
}

// end waits for the last runs, has the members leave and gathers the evidence.
func (a *arm) end(ctx context.Context, f *figures) (check.Evidence, error) {
	if a.verifier != nil {
		t := a.verifier.Close(settle)
		f.Messages = &t
	}
	if err := a.awaitTimers(ctx); err != nil {
		return check.Evidence{}, err
	}
	drained := drain(func() int { return a.Progress(f.Ended).Open }, func() error { return a.Settle(ctx, f.Ended, settle) })
	if err := errors.Join(drained, a.Leave(a.members())); err != nil {
		return check.Evidence{}, err
	}
	e, err := a.evidence(ctx, f)
	a.unskew(e.Events)
	e.Timers = a.timers
	e.Limits.MinStarts = a.o.rate * int(f.Ended.Sub(f.Began)/time.Second) / 2
	if a.e.tagged(diamond) {
		e.Limits.MinNeeds = diamonds * int(f.Ended.Sub(f.Began)/time.Second) // half of them
	}
	for _, d := range a.deeds {
		e.Faults = append(e.Faults, check.Fault{Name: d.name, From: d.from, Until: d.until, Landed: d.took})
	}
	if a.e.tagged(overload) && a.attacked {
		a.addLoad(&e, f.Began)
	}
	return e, errors.Join(err, a.keep(e.Events))
}

// drain waits again as long as each wait leaves fewer runs open. The judge counts open runs
// as lost, and a busy machine may need several waits for its backlog.
func drain(open func() int, wait func() error) error {
	for before := open(); ; {
		if err := wait(); err != nil {
			return err
		}
		after := open()
		if after == 0 || after >= before {
			return nil
		}
		before = after
	}
}

// keep writes the ledger beside the logs: its topic is deleted.
func (a *arm) keep(events []run.Event) error {
	text, err := json.Marshal(events)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(a.Dir, "events.json"), text, 0o600)
}
