package notices

import (
	"flag"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestMain(m *testing.M) {
	flag.Uint64("first", 1, "the first seed")
	flag.Uint64("seeds", 200, "how many")
	m.Run()
}

func TestNoticesAgreeWithTheModel(t *testing.T) {
	number := func(name string) uint64 { return flag.Lookup(name).Value.(flag.Getter).Get().(uint64) }
	together, judged := map[[2]string]bool{}, 0
	for seed := number("first"); seed < number("first")+number("seeds"); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, seed)
			w.play()
			judged += len(w.ids)
			for _, j := range w.jobs {
				for a := range j.features {
					for b := range j.features {
						together[[2]string{a, b}] = true
					}
				}
			}
		})
	}
	t.Logf("figure: %d notices agree with the model", judged)
	if number("seeds") < 200 {
		return
	}
	for i, a := range features() {
		for _, b := range features()[i:] {
			require.True(t, together[[2]string{a, b}], "no job has had both %s and %s", a, b)
		}
	}
}

// features lists what can happen to a job. An occasion counts if a target got it.
func features() []string {
	all := strings.Fields("every in_a_row late_after mute pause timed-pause paused-in-file paused skip drain calendar needs each retry backfill edit failover")
	for _, when := range job.Whens() {
		all = append(all, string(when))
	}
	return all
}

func TestEachFieldIsGeneratedOrIrrelevant(t *testing.T) {
	// These say what runs and where, or they only cause events that other fields cause too.
	irrelevant := strings.Fields(`Description Seconds Timezone OnlyOn Blackouts MaxParallel MaxUnfinished Jitter OnLost OnAnnounced OnWorkerExit
		NeedsTimeout DependsOnPast Hosts StopOnFailure Lock LockPermits Labels Source Signature Unknown
		Stdin Env User Secrets WorkingDir Linger Isolation Image Resources Class Timeout HTTP Kafka Kubernetes Volumes Network
		RunsOn Params Outputs Timers ExitCodes EnvFile OutputLimit`)
	generated := map[string]bool{}
	note := func(v any) {
		for _, field := range reflect.VisibleFields(reflect.TypeOf(v)) {
			set := !reflect.ValueOf(v).FieldByIndex(field.Index).IsZero()
			generated[field.Name] = generated[field.Name] || set
		}
	}
	w := newWorld(t, 1)
	for range 200 {
		def := w.drawJob("b")
		note(def)
		for _, rule := range def.Notify {
			note(rule)
		}
	}
	for name, isGenerated := range generated {
		require.True(t, isGenerated || slices.Contains(irrelevant, name), "generate the field %s, or list it as irrelevant to notices", name)
	}
}

func pick[T any](w *world, of ...T) T { return of[w.IntN(len(of))] }

func (w *world) sometimes(oneIn int) bool { return w.IntN(oneIn) == 0 }

// play lets people act for three days, and then deletes the jobs.
func (w *world) play() {
	for _, name := range []string{"a", "b"} {
		j := newModelJob()
		w.jobs = append(w.jobs, j)
		w.apply(j, w.drawJob(name))
	}
	actions := []func(*modelJob){w.mute, w.mute, w.mute, w.pause, w.resume, w.resume, w.skip, w.drain, w.edit, w.edit, w.backfill, w.runNow, w.failOver, w.turn, w.turn}
	for w.now.Before(begin().Add(72 * time.Hour)) {
		// People act between the full minutes, so that no deadline passes at the same instant.
		w.passUntil(w.now.Truncate(time.Minute).Add(time.Duration(1+w.IntN(180))*time.Minute + 17*time.Second))
		pick(w, actions...)(pick(w, w.jobs...))
	}
	w.passUntil(w.now)
	for _, j := range w.jobs {
		w.say("DELETE %s", j.def.Name)
		j.define(job.Job{Name: j.def.Name}, w.now)
		w.inbox = append(w.inbox, shard.JobChanged{Name: j.def.Name, AppliedAt: w.now})
	}
	w.passUntil(w.now)
}

func (w *world) drawJob(name string) job.Job {
	d := job.Default()
	d.Name, d.Cluster, d.Command = name, topic.DefaultCluster, []string{"true"}
	d.Schedule = pick(w, "0 3 * * *", "0 */6 * * *", "0 * * * *", "0 * * * *")
	d.Retries, d.RetryBackoff = pick(w, 0, 0, 1), job.Backoff{Initial: 10 * time.Minute, Factor: 2, Max: time.Hour}
	d.Overlap = pick(w, job.OverlapSkip, job.OverlapSkip, job.OverlapAllow, job.OverlapQueue, job.OverlapReplace)
	d.CatchUp.Policy = pick(w, job.CatchUpLast, job.CatchUpNone)
	d.StartDeadline = pick(w, 0, 0, 90*time.Minute)
	d.PauseAfterFailures, d.Paused = pick(w, 0, 0, 2, 4), w.sometimes(20)
	if w.sometimes(3) {
		d.ExceptOn = []job.Calendar{{Name: "holiday", Days: "2026-03-03"}}
	}
	if w.sometimes(3) {
		d.Each = job.EachWorker
	}
	if name != "a" && !w.sometimes(3) {
		d.Needs = []job.Need{{Job: "a"}}
	}
	w.drawRules(&d)
	return d
}

// drawRules gives each rule a target of its own, so that the judge knows which rule has sent a notice.
func (w *world) drawRules(d *job.Job) {
	d.Notify, d.ExpectSuccessWithin, d.DoneBy, d.ExpectedDuration = nil, 0, "", 0
	for _, target := range w.Perm(4)[:1+w.IntN(3)] {
		rule := job.Notify{To: []string{fmt.Sprint("t", target)}, Every: pick(w, 0, 0, 5*time.Hour)}
		for _, i := range w.Perm(len(job.Whens()))[:pick(w, 1, 3, 6, 11)] {
			rule.When = append(rule.When, job.Whens()[i])
		}
		if slices.Contains(rule.When, job.WhenLate) {
			rule.LateAfter = pick(w, 0, 25*time.Minute)
		}
		if slices.Contains(rule.When, job.WhenFailing) || slices.Contains(rule.When, job.WhenSkipped) {
			rule.InARow = pick(w, 0, 1, 2)
		}
		d.Notify = append(d.Notify, rule)
	}
	if d.NotifiesOn(job.WhenNoSuccess) {
		d.ExpectSuccessWithin = pick(w, 7*time.Hour, 26*time.Hour)
	}
	if d.NotifiesOn(job.WhenNotDone) {
		d.DoneBy = pick(w, "06:30", "04:10")
	}
	if d.NotifiesOn(job.WhenLong) {
		d.ExpectedDuration = pick(w, 15*time.Minute, 50*time.Minute)
	}
}

func (w *world) slotWait() time.Duration {
	return pick(w, 0, 0, 0, 0, 0, 0, 12*time.Minute, 70*time.Minute) + time.Second
}

func (w *world) duration() time.Duration {
	return pick(w, time.Minute, time.Minute, time.Minute, 3*time.Minute, 33*time.Minute, 130*time.Minute, 250*time.Minute) + time.Second
}

func (w *world) outcome(j *modelJob) *run.Outcome {
	o := &run.Outcome{State: run.StateSucceeded, OutputBytes: pick[int64](w, 0, 0, 9)}
	if j.broken != w.sometimes(10) {
		o.State, o.ExitCode = run.StateFailed, 1
	}
	return o
}

func (w *world) apply(j *modelJob, d job.Job) {
	d = d.WithDefaults()
	w.say("APPLY %s %q %s each %q needs %v retries %d paused %t after %d; within %s by %q long %s\n\t%+v", d.Name, d.Schedule, d.Overlap,
		d.Each, d.Needs, d.Retries, d.Paused, d.PauseAfterFailures, d.ExpectSuccessWithin, d.DoneBy, d.ExpectedDuration, d.Notify)
	j.define(d, w.now)
	w.inbox = append(w.inbox, shard.JobChanged{Name: d.Name, Job: &d, AppliedAt: w.now})
}

// edit pauses or resumes a job in its file, or gives it other rules or none.
func (w *world) edit(j *modelJob) {
	d := j.def
	switch {
	case d.Paused || w.sometimes(6):
		d.Paused = !d.Paused
	case w.sometimes(10):
		d.Notify, d.ExpectSuccessWithin, d.DoneBy = nil, 0, ""
	case w.sometimes(3):
		d.Description = stamp(w.now)
	default:
		w.drawRules(&d)
	}
	j.features["edit"] = true
	w.apply(j, d)
}

func (w *world) request(j *modelJob, r run.Request) {
	w.requests++
	r.Job, r.At, r.ID = j.def.Name, w.now, fmt.Sprint("r", w.requests)
	w.say("REQUEST %s %s until %s due %s from %s", r.Type, r.Job, stamp(r.Until), stamp(r.Due), stamp(r.From))
	j.requested(&r, w.now)
	w.inbox = append(w.inbox, shard.Requested{Request: r})
}

// someTime returns the end of a hold, or zero.
func (w *world) someTime() time.Time {
	if w.sometimes(5) {
		return time.Time{}
	}
	return w.now.Add(time.Duration(10+w.IntN(500))*time.Minute + 9*time.Second)
}

func (w *world) mute(j *modelJob) {
	w.request(j, run.Request{Type: run.RequestMute, Until: w.someTime()})
}

func (w *world) pause(j *modelJob) {
	w.request(j, run.Request{Type: run.RequestPause, Until: w.someTime()})
}

func (w *world) resume(j *modelJob) { w.request(j, run.Request{Type: run.RequestResume}) }

func (w *world) runNow(j *modelJob) { w.request(j, run.Request{Type: run.RequestRun}) }

func (w *world) skip(j *modelJob) {
	w.request(j, run.Request{Type: run.RequestSkip, Due: j.nextDue(w.now)})
}

func (w *world) backfill(j *modelJob) {
	due := j.lastDue(w.now)
	if !due.IsZero() {
		w.request(j, run.Request{Type: run.RequestBackfill, From: due, To: due.Add(time.Second)})
	}
}

// turn breaks the job's command, or fixes it.
func (w *world) turn(j *modelJob) { j.broken = !j.broken }

// drain drains one more worker, or undrains all.
func (w *world) drain(*modelJob) {
	if len(w.drained) > 0 && !w.sometimes(3) {
		clear(w.drained)
	} else {
		w.drained[pick(w, hosts()...)] = true
		w.drained[pick(w, hosts()...)] = true
	}
	w.say("DRAINED %v", w.drained)
	w.inbox = append(w.inbox, w.heartbeats())
	for _, j := range w.jobs {
		j.features["drain"] = true
	}
}

// failOver replaces the scheduler, sometimes after an outage. The workers report what was due in it at its end.
func (w *world) failOver(*modelJob) {
	w.now = w.now.Add(pick(w, 0, 0, 40*time.Minute, 3*time.Hour))
	w.say("FAILOVER")
	w.takeOver()
	for _, j := range w.jobs {
		j.features["failover"] = true
	}
}
