package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/chain"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// WithAdmission returns a world in which the features meet: jobs with needs, each and locks also have
// blackouts, max_unfinished, long queues and timers, and users type belfry repair.
func WithAdmission(seed uint64) Config {
	c := WithHosts(seed)
	c.Admission, c.Timers, c.Graph, c.Contended = true, true, seed%4 != 0, false
	c.Jobs, c.Clocks, c.Span, c.Settle = 4, min(c.Clocks, time.Second), 3*time.Minute, 5*time.Minute
	return c
}

// drawAdmission gives jobs blackouts, limits, and runs that are longer than the time between them. It must be
// called before they are applied.
func (p *users) drawAdmission() {
	for _, name := range p.names {
		j := p.jobs[name]
		if p.randomLimits(&j); j.Overlap == job.OverlapQueue && j.Lock == "" {
			p.lengths[name] = 30 * time.Second
		}
		p.jobs[name] = j
	}
	for range 4 {
		p.w.after(p.w.upTo(p.w.cfg.Span), func() { p.repairChain(pick(p.w, p.names...)) })
	}
}

func (p *users) randomLimits(j *job.Job) {
	w := p.w
	j.MaxUnfinished = pick(w, 0, 0, 2, 5)
	for i := range w.rng.IntN(3) {
		from := w.real(w.upTo(w.cfg.Span - time.Minute)).Truncate(time.Second)
		j.Blackouts = append(j.Blackouts, job.Blackout{Name: fmt.Sprint("works-", i), From: from, To: from.Add(pick(w, 7*time.Second, 40*time.Second))})
	}
}

// combine gives a job with timers some of the other features.
func (p *users) combine(j *job.Job) {
	w := p.w
	p.randomLimits(j)
	j.Retries, j.RetryBackoff.Initial, j.StartDeadline = w.rng.IntN(2), 5*time.Second, pick(w, 0, 5*time.Second)
	if w.chance(0.4) {
		j.Needs, j.NeedsTimeout = []job.Need{{Job: p.names[0], On: pick(w, "", job.OnAlways)}}, 45*time.Second
	}
	if w.chance(0.4) {
		j.Each = job.EachWorker
	}
	if w.chance(0.4) {
		p.randomLock(j)
	}
}

// repairChain sends what the planner of belfry repair makes of the committed records.
func (p *users) repairChain(name string) {
	if !p.there[name] {
		return
	}
	plan, err := chain.Make(p.facts(), chain.Spec{Kind: chain.Repair, Jobs: []string{name}, Parallel: 1 + p.w.rng.IntN(3)})
	if err != nil {
		p.w.err = fmt.Errorf("planning the repair of %s: %w", name, err)
	}
	id := fmt.Sprintf("repair-%d", p.asked)
	for _, part := range slices.Backward(plan.Parts) {
		r := part.Request
		if r.Repair = id; r.Chain != nil {
			r.Chain.ID = id
		}
		if r.Type != "" {
			p.request(p.inItsChain(r))
		}
	}
}

func (p *users) facts() *chain.Facts {
	var jobs []job.Job
	for _, name := range slices.Sorted(maps.Keys(p.jobs)) {
		if p.there[name] {
			jobs = append(jobs, p.jobs[name])
		}
	}
	f := chain.NewFacts(job.GraphOf(jobs), p.w.real(p.w.now))
	f.States = map[string]jobstate.JobState{}
	for _, log := range p.w.order {
		log.between(0, log.stable(), true, func(r *record) {
			switch v := r.value.(type) {
			case run.Event:
				f.Fold(v)
			case jobstate.JobState:
				f.States[v.Job] = v
			case run.Request:
				f.Requests[v.Job] = append(f.Requests[v.Job], v)
			}
		})
	}
	return f
}

// AdmissionFault is a planted fault of the rules for a start. Breaks is the rule that must find it.
type AdmissionFault struct {
	Breaks check.Rule

	NoBlackouts, LowerLimit, StarveBackfills bool
}

// admissionMutants returns the planted faults that the simulator must find in the worlds of WithAdmission.
func admissionMutants() []Mutant {
	return []Mutant{
		{Name: "no-blackouts", What: "blackouts hold nothing back", Admission: AdmissionFault{Breaks: check.RuleBlackout, NoBlackouts: true}},
		{Name: "lower-limit", What: "max_unfinished counts a run too many", Admission: AdmissionFault{Breaks: check.RuleRights, LowerLimit: true}, In: withFullJobs},
		{Name: "starve-backfills", What: "a backfill does not get its turn", Admission: AdmissionFault{Breaks: check.RuleStarved, StarveBackfills: true}},
	}
}

func (f *AdmissionFault) job(j *job.Job) {
	if f.NoBlackouts {
		j.Blackouts = nil
	}
	if f.LowerLimit && j.MaxUnfinished > 1 {
		j.MaxUnfinished--
	}
}

// inputs starves a backfill by a pause that nobody has asked for.
func (f *AdmissionFault) inputs(inputs []shard.Input) []shard.Input {
	for i := 0; f.StarveBackfills && i < len(inputs); i++ {
		if in, ok := inputs[i].(shard.Requested); ok && in.Request.Type == run.RequestBackfill {
			r := in.Request
			inputs = append(inputs, shard.Requested{Request: run.Request{Type: run.RequestBackfillPause, ID: "pause-" + r.ID, Job: r.Job, At: r.At, Backfill: r.ID}})
		}
	}
	return inputs
}
