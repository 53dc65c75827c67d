package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// timedJob is a job of a world with wrong times.
type timedJob struct {
	check.TimedJob
	// pause is its pause without an end, or nil.
	pause *check.Pause
}

// forever is the end of a life or a pause that has none yet.
func forever() time.Time { return time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC) }

// beginJobs applies some jobs on their own, two that share a lock, and one that follows another.
func (f *timeFaults) beginJobs() {
	w := f.w
	for i, every := range []time.Duration{time.Minute, time.Minute, 20 * time.Second, time.Minute, 2 * time.Minute, 10 * time.Minute} {
		j := job.Default()
		j.Name, j.Cluster, j.Command = fmt.Sprint("job-", i+1), w.clusters()[0], []string{"true"}
		j.Schedule, j.OnLost = "@every "+every.String(), pick(w, job.LostRetry, job.LostFail)
		j.Overlap = pick(w, job.OverlapAllow, job.OverlapAllow, job.OverlapSkip, job.OverlapQueue)
		j.CatchUp.Policy, j.CatchUp.Window = pick(w, job.CatchUpNone, job.CatchUpLast, job.CatchUpLast, job.CatchUpAll), 5*time.Minute
		j.Retries, j.RetryBackoff = pick(w, 0, 1), job.Backoff{Initial: 2 * time.Second, Factor: 1, Max: 2 * time.Second}
		j.Notify = []job.Notify{{When: []job.When{job.WhenFailed, job.WhenMissed}, To: []string{"chat"}}}
		facts := check.TimedJob{Name: j.Name, Every: every}
		switch i {
		case 1:
			facts.Needs = "job-1"
			j.Schedule, j.Needs, j.NeedsTimeout = "", []job.Need{{Job: facts.Needs}}, 30*time.Second
		case 3, 4:
			j.Lock, j.LockPermits = "shared", 1
		}
		f.create(j, facts)
	}
	w.after(10*time.Second, f.act)
}

func (f *timeFaults) create(def job.Job, facts check.TimedJob) {
	j := &timedJob{TimedJob: facts}
	j.Created = instant.Earliest(f.now(), f.w.users.wall())
	for _, s := range f.w.schedulers {
		j.Created = instant.Earliest(j.Created, s.wall())
	}
	f.jobs, f.w.users.jobs[j.Name] = append(f.jobs, j), def.WithDefaults()
	f.beginLife(j)
}

// beginLife applies a job. If a clock is wrong, it is not certain from when the job exists until all is calm.
func (f *timeFaults) beginLife(j *timedJob) {
	const takes = 2 * time.Minute
	life := run.Range{From: f.now().Add(takes), To: forever()}
	if !f.wrongSince.IsZero() { // a wrong clock may be the one that reads it
		life.From, j.Created = forever(), time.Time{}
	}
	j.Lives = append(j.Lives, life)
	f.w.users.apply(j.Name)
}

func (f *timeFaults) endLife(j *timedJob) {
	end := instant.Sooner(f.now(), f.wrongSince)
	for _, s := range f.w.schedulers { // for a scheduler whose clock is behind, the job ends that much earlier
		end = instant.Earliest(end, s.wall())
	}
	for i := range j.Lives {
		j.Lives[i].To = instant.Earliest(j.Lives[i].To, end.Add(-time.Minute))
	}
	f.resumed(j)
	f.w.users.there[j.Name] = false
	f.w.users.write(j.Name, nil, record{key: j.Name})
	f.w.trace("users", j.Name, "", "delete")
}

// act does something to a job, and schedules the next action.
func (f *timeFaults) act() {
	w, p := f.w, f.w.users
	if !f.calmSince.IsZero() || w.now >= w.cfg.Span {
		return
	}
	w.after(time.Second+w.upTo(15*time.Second), f.act)
	j := pick(w, f.jobs...)
	linked := j.Name == "job-1" || j.Needs != ""
	switch kind := w.rng.IntN(12); {
	case p.absent > w.now:
	case !p.there[j.Name]:
		f.beginLife(j)
	case j.pause != nil:
		f.resume(j)
	case kind == 0:
		f.pause(j)
	case kind == 1:
		f.pauseFor(j, f.someTime())
	case kind == 2:
		p.request(run.Request{Type: run.RequestSkip, Job: j.Name, Due: p.wall().Truncate(j.Every).Add(j.Every)})
	case kind == 3:
		p.cancel()
	case kind == 4:
		p.request(run.Request{Type: run.RequestRun, Job: j.Name})
	case kind == 5:
		f.edit(j)
	case kind == 6 && !linked:
		f.endLife(j)
	case kind == 7 && !linked:
		f.rename(j)
	case kind == 8:
		f.hold(j)
	case kind >= 9:
		from := p.wall().Add(-w.upTo(f.someTime())).Truncate(j.Every)
		p.request(run.Request{Type: run.RequestBackfill, Job: j.Name, From: from, To: from.Add(j.Every), Parallel: 2})
	}
}

// edit changes the command of a job, and sometimes halves its interval or restores it.
func (f *timeFaults) edit(j *timedJob) {
	w := f.w
	def := w.users.jobs[j.Name]
	def.Command = []string{"true", fmt.Sprint(w.serial())}
	if def.Schedule != "" {
		def.Schedule = "@every " + pick(w, j.Every, j.Every/2).String()
	}
	w.users.jobs[j.Name] = def
	w.users.apply(j.Name)
}

func (f *timeFaults) rename(j *timedJob) {
	def := f.w.users.jobs[j.Name]
	def.Name = fmt.Sprint("renamed-", f.w.serial())
	f.endLife(j)
	f.create(def, check.TimedJob{Name: def.Name, Every: j.Every})
}

// hold holds a job for up to a minute. The judge of these worlds requires nothing of the due times in it but a record.
func (f *timeFaults) hold(j *timedJob) {
	w := f.w
	request := run.Request{Type: run.RequestHold, Job: j.Name, Hold: fmt.Sprint("deploy-", w.serial())}
	w.users.request(request)
	request.Type = run.RequestRelease
	f.releases = append(f.releases, request)
	w.after(w.upTo(time.Minute), func() { w.users.request(request) })
}

func (f *timeFaults) pause(j *timedJob) {
	w := f.w
	f.resumed(j)
	w.users.request(run.Request{Type: run.RequestPause, Job: j.Name})
	j.pause = &check.Pause{Sent: f.now(), Range: run.Range{From: f.now(), To: forever()}, Request: w.asked[len(w.asked)-1]}
	j.Pauses = append(j.Pauses, j.pause)
	f.needsOperator = f.needsOperator || !f.wrongSince.IsZero()
}

// pauseFor pauses a job for a time. The user means the due times up to an instant, by the clock that they see.
func (f *timeFaults) pauseFor(j *timedJob, long time.Duration) {
	p := f.w.users
	until := p.wall().Add(long)
	f.resumed(j)
	p.request(run.Request{Type: run.RequestPause, Job: j.Name, Until: until})
	j.Pauses = append(j.Pauses, &check.Pause{Sent: f.now(), Range: run.Range{From: instant.Earliest(p.wall(), f.now()), To: until}})
	f.needsOperator = f.needsOperator || !f.wrongSince.IsZero()
}

func (f *timeFaults) resume(j *timedJob) {
	f.w.users.request(run.Request{Type: run.RequestResume, Job: j.Name})
	f.resumed(j)
}

// resumed ends the pauses of j. One with an end has lasted until the later of the true time and that of the clock.
func (f *timeFaults) resumed(j *timedJob) {
	if j.pause != nil {
		j.pause.To, j.pause = f.now(), nil
	}
	for _, p := range j.Pauses {
		p.To = instant.Earliest(p.To, instant.Latest(f.now(), f.w.users.wall()))
	}
}

func (f *timeFaults) anyPaused() bool {
	return slices.ContainsFunc(f.jobs, func(j *timedJob) bool {
		return slices.ContainsFunc(j.Pauses, func(p *check.Pause) bool { return p.To.After(f.now()) })
	})
}

// endPauses resumes all jobs. Each that exists must run from now on.
func (f *timeFaults) endPauses() {
	for _, r := range f.releases { // the first request may have expired
		f.w.users.request(r)
	}
	for _, j := range f.jobs {
		if f.w.users.there[j.Name] {
			f.resume(j)
			life := &j.Lives[len(j.Lives)-1]
			life.From = instant.Earliest(life.From, f.now().Add(2*time.Minute))
		}
	}
}

// followStatus accepts the time if a shard says that jobs wait for the clock.
func (f *timeFaults) followStatus() {
	w := f.w
	for _, s := range w.schedulers {
		for _, p := range s.owned() {
			if t := s.loops[p].term; t == nil || t.state.Core.ClockWait().Jobs == 0 {
				continue
			}
			w.users.request(run.Request{Type: run.RequestAcceptClock, Job: topic.KeyOfShard(p, w.cfg.Shards), Due: s.wall()})
			if !f.needsOperator {
				w.err = fmt.Errorf("%w: shard %d", ErrNeedsOperator, p)
			}
		}
	}
}

// ErrNeedsOperator is the result of a world in which jobs wait, although a scheduler has seen all that its clock did.
var ErrNeedsOperator = errors.New("jobs wait for an operator after a jump that was seen")

// noteLoss is called when a shard has found that its events have expired.
func (f *timeFaults) noteLoss(number int32, loss member.Loss) {
	if loss == (member.Loss{}) {
		return
	}
	f.w.trace("fault", "", "", "shard %d has lost events: %+v", number, loss)
	if f.savedAll {
		f.w.err = fmt.Errorf("%w: shard %d, %+v", ErrNotSaved, number, loss)
	}
}

// ErrNotSaved is the result of a world in which a shard gives up work after a clean stop.
var ErrNotSaved = errors.New("a clean stop has not saved everything")
