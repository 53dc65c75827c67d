package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// definition is the record of a job.
type definition struct {
	job job.Job
	at  time.Time
}

// heavyJob is the name of the job whose runs are heavy. One does not overload the few slots
// that workers have for them.
const heavyJob = "job-3"

// parallelJob is the name of the job of which at most two runs may be in progress.
const parallelJob = "job-5"

// keptJob is the name of the job whose commands outlive their workers.
const keptJob = "job-8"

// users create, change and request jobs.
type users struct {
	w       *world
	names   []string
	jobs    map[string]job.Job
	there   map[string]bool
	lengths map[string]time.Duration
	asked   int
	widest  time.Duration // maximum difference between clocks
	skew    time.Duration // of their own clock
	absent  time.Duration // until then, everything is stopped
}

func newUsers(w *world) *users {
	p := &users{w: w, jobs: map[string]job.Job{}, there: map[string]bool{}, lengths: map[string]time.Duration{}, widest: w.cfg.Clocks}
	for i := range w.cfg.Jobs + w.cfg.Messages {
		name, random := fmt.Sprintf("job-%d", i+1), p.randomJob
		if i >= w.cfg.Jobs {
			name, random = fmt.Sprintf("message-%d", i+1), p.randomMessageJob
		}
		p.names = append(p.names, name)
		p.jobs[name] = random(name)
		w.after(w.upTo(3*time.Second), func() { p.apply(name) })
	}
	if w.cfg.Graph {
		p.drawGraph()
	}
	if w.cfg.Hosts || w.cfg.Fleet {
		p.drawHosts()
	}
	if w.cfg.Admission {
		p.drawAdmission()
	}
	if w.cfg.adjust != nil {
		p.adjustJobs()
	}
	if w.cfg.Timers {
		p.beginTimers()
	}
	if w.cfg.Holds {
		w.after(10*time.Second, p.hold)
	}
	if w.cfg.ChangeEvery > 0 {
		w.after(10*time.Second, p.change)
	}
	return p
}

func (p *users) adjustJobs() {
	for _, name := range p.names {
		j := p.jobs[name]
		p.w.cfg.adjust(p, &j)
		p.jobs[name] = j.WithDefaults()
	}
}

func pick[T any](w *world, of ...T) T { return of[w.rng.IntN(len(of))] }

// randomJob returns a random job.
func (p *users) randomJob(name string) job.Job {
	w := p.w
	j := job.Default()
	j.Name, j.Command = name, []string{"true"}
	j.Cluster = pick(w, w.clusters()...)
	p.randomSchedule(&j)
	j.Overlap = pick(w, job.OverlapAllow, job.OverlapSkip, job.OverlapQueue, job.OverlapReplace)
	j.Retries = pick(w, 0, 0, 1, 2, 3)
	j.RetryBackoff = job.Backoff{Initial: pick(w, 2*time.Second, 5*time.Second), Factor: 2, Max: 15 * time.Second, Jitter: 0.2}
	j.OnLost = pick(w, job.LostRetry, job.LostFail)
	j.CatchUp.Policy = pick(w, job.CatchUpNone, job.CatchUpLast, job.CatchUpAll)
	j.CatchUp.Window = time.Hour
	j.StartDeadline = pick(w, 0, 0, 5*time.Second, 30*time.Second)
	j.Jitter = pick(w, 0, 0, 0, 3*time.Second, 12*time.Second)
	j.Timeout = pick(w, 0, 0, 3*time.Second, 10*time.Second)
	// A notice of each success would make every step write its state, and hide the faults of replays.
	whens := slices.DeleteFunc(job.Whens(), func(when job.When) bool { return when == job.WhenSucceeded || when == job.WhenOutput })
	j.Notify = []job.Notify{{When: whens, To: []string{"chat"}, LateAfter: 5 * time.Second, InARow: 2}}
	j.ExpectSuccessWithin = 2 * time.Minute
	p.lengths[name] = pick(w, time.Second, time.Second, time.Second, 5*time.Second, 20*time.Second)
	if j.Overlap == job.OverlapQueue {
		// All queued runs must end before the world does.
		p.lengths[name], j.Timeout, j.Retries, j.RetryBackoff.Initial = time.Second, 0, min(j.Retries, 1), 2*time.Second
	}
	if name == heavyJob {
		j.Class, p.lengths[name] = job.ClassHeavy, 5*time.Second
	}
	if name == parallelJob && j.Overlap != job.OverlapReplace {
		j.MaxParallel, p.lengths[name], j.Retries = 2, 5*time.Second, min(j.Retries, 1)
	}
	if name == keptJob {
		j.OnWorkerExit, j.Overlap, j.Timeout, p.lengths[name] = job.ExitKeep, job.OverlapAllow, 0, 20*time.Second
	}
	return j.WithDefaults()
}

// randomSchedule gives a job a random schedule. If there are many jobs, most of them are
// rarely due.
func (p *users) randomSchedule(j *job.Job) {
	w := p.w
	j.Seconds, j.Timezone = false, pick(w, "UTC", "Europe/Zurich", "America/New_York", "Australia/Lord_Howe")
	if w.cfg.Jobs > 100 {
		minute, hour := w.rng.IntN(60), w.rng.IntN(24)
		j.Schedule = pick(w, fmt.Sprintf("%d * * * *", minute), fmt.Sprintf("%d * * * *", minute),
			fmt.Sprintf("%d %d * * *", minute, hour), fmt.Sprintf("%d */6 * * *", minute), fmt.Sprintf("%d,%d 8-17 * * *", minute/2, 30+minute/2))
		if w.chance(0.02) {
			j.Schedule = pick(w, "* * * * *", "*/5 * * * *", "@every 90s")
		}
		return
	}
	soon := w.real(w.now + time.Minute + w.upTo(max(w.cfg.Span-w.now, time.Minute)))
	if zone, err := time.LoadLocation(j.Timezone); err == nil {
		soon = soon.In(zone)
	}
	j.Schedule = pick(w, "* * * * *", "*/2 * * * *", "*/10 * * * * *", "*/20 * * * * *", "5,35 * * * * *", "@every 15s", "@every 40s",
		fmt.Sprintf("%d %d * * *", soon.Minute(), soon.Hour()), fmt.Sprintf("*/10 %d %d * * *", soon.Minute(), soon.Hour()))
	fields := 1
	for _, c := range j.Schedule {
		if c == ' ' {
			fields++
		}
	}
	j.Seconds = fields == 6
}

// wall returns the time by the users' clock.
func (p *users) wall() time.Time { return p.w.real(p.w.now).Add(p.skew) }

// shard returns the shard of a job.
func (p *users) shard(name string) int32 { return topic.Partition(name, p.w.cfg.Shards) }

// apply writes a definition, unless Kafka is away.
func (p *users) apply(name string) {
	if p.w.away > p.w.now {
		p.w.after(p.w.away-p.w.now+time.Second, func() { p.apply(name) })
		return
	}
	j := p.jobs[name]
	p.there[name] = true
	p.write(name, &j, record{key: name, value: definition{job: j, at: p.wall()}})
	p.w.trace("users", name, "", "apply %q overlap %s retries %d on_lost %s paused %v needs %v each %q lock %q",
		j.Schedule, j.Overlap, j.Retries, j.OnLost, j.Paused, j.Needs, j.Each, j.Lock)
}

func (p *users) write(name string, j *job.Job, r record) {
	shard := p.shard(name)
	d := &check.Definition{Name: name, Job: j, At: p.w.real(p.w.now)}
	p.w.written = append(p.w.written, d)
	p.w.jobsLog[shard] = append(p.w.jobsLog[shard], d)
	p.w.partition("jobs", shard).append(nil, false, func() {}, r)
}

// change defines a job, deletes a job or sends a request.
func (p *users) change() {
	w := p.w
	if w.now >= w.cfg.Span {
		return
	}
	w.after(time.Second+w.upTo(2*w.cfg.ChangeEvery), p.change)
	if w.away > w.now {
		return
	}
	name := pick(w, p.names...)
	switch w.rng.IntN(12) {
	case 0, 1:
		j := p.jobs[name]
		p.randomSchedule(&j)
		p.jobs[name] = j
		p.apply(name)
	case 2:
		j := p.jobs[name]
		j.Retries, j.StartDeadline = pick(w, 0, 1), pick(w, 0, 5*time.Second, 30*time.Second)
		p.jobs[name] = j
		p.apply(name)
	case 3:
		j := p.jobs[name]
		j.Paused = !j.Paused
		p.jobs[name] = j
		p.apply(name)
	case 4:
		p.remove(name)
	case 5, 6:
		p.request(run.Request{Type: run.RequestPause, Job: name})
		w.after(w.upTo(30*time.Second), func() { p.request(run.Request{Type: run.RequestResume, Job: name}) })
	case 7:
		p.request(run.Request{Type: run.RequestRun, Job: name})
	case 8:
		p.backfill(name)
	default:
		p.cancel()
	}
}

// backfill requests due times of the last minutes, and sometimes pauses or
// cancels the backfill.
func (p *users) backfill(name string) {
	w := p.w
	now := w.real(w.now)
	r := run.Request{Type: run.RequestBackfill, Job: name, From: now.Add(-w.upTo(5 * time.Minute)), To: now, Parallel: 1 + w.rng.IntN(3)}
	r.OnlyMissed = w.chance(0.5)
	id := p.request(r)
	if id == "" || w.chance(0.5) {
		return
	}
	w.after(w.upTo(20*time.Second), func() {
		p.request(run.Request{Type: pick(w, run.RequestBackfillCancel, run.RequestBackfillPause), Job: name, Backfill: id})
	})
	w.after(20*time.Second+w.upTo(20*time.Second), func() {
		p.request(run.Request{Type: run.RequestBackfillResume, Job: name, Backfill: id})
	})
}

func (p *users) remove(name string) {
	if !p.there[name] {
		return
	}
	p.there[name] = false
	p.write(name, nil, record{key: name})
	p.w.trace("users", name, "", "delete")
	p.w.after(time.Second+p.w.upTo(30*time.Second), func() { p.apply(name) })
}

// request sends a request, sometimes twice, and returns its ID. The ID is empty
// while Kafka is away.
func (p *users) request(r run.Request) string {
	if p.w.away > p.w.now {
		return ""
	}
	p.asked++
	r.ID, r.At = fmt.Sprintf("r%d", p.asked), p.wall()
	shard := p.shard(r.Job)
	for range 1 + p.w.rng.IntN(2) {
		c := &check.Request{Request: r}
		p.w.asked = append(p.w.asked, c)
		p.w.requests[shard] = append(p.w.requests[shard], c)
		p.w.partition("commands", shard).append(nil, false, func() {}, record{key: r.Job, value: r})
	}
	p.w.trace("users", r.Job, r.Run, "ask to %s (%s)", r.Type, r.ID)
	return r.ID
}

// cancel requests the end of a run that was dispatched recently. Users only
// see what a committed transaction wrote.
func (p *users) cancel() {
	shard := p.w.rng.Int32N(p.w.cfg.Shards)
	events := p.w.partition("events", shard)
	var seen []run.Event
	events.between(events.stable()-30, events.stable(), true, func(r *record) {
		if ev, ok := r.value.(run.Event); ok && (ev.Type == run.EventEnqueued || ev.Type == run.EventDeferred) {
			seen = append(seen, ev)
		}
	})
	for _, ev := range slices.Backward(seen) {
		if p.w.chance(0.3) {
			p.request(run.Request{Type: run.RequestCancel, Job: ev.Job, Run: ev.Run})
			return
		}
	}
}
