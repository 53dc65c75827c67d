package topic

import (
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The bounds of the fields that belong to needs and outputs.

// maxInput bounds the name of a variable that holds an output.
const maxInput = len(job.InputPrefix) + job.MaxName + 1 + maxWord

// values checks a map by the length of its names and the bytes of its values.
func (b *bounds) values(field string, all map[string]string, entries, name, bytes int) {
	b.length(field, len(all), entries)
	n := 0
	for key, value := range all {
		b.text(field, key, name)
		n += len(value)
	}
	if n > bytes {
		b.fail("%s takes %d bytes; the limit is %d", field, n, bytes)
	}
}

func (b *bounds) outputs(field string, all map[string]string) {
	b.values(field, all, job.MaxOutputs, maxWord, job.MaxOutputBytes)
}

func (b *bounds) inputs(field string, all map[string]string) {
	b.values(field, all, job.MaxNeeds*job.MaxOutputs, maxInput, job.MaxNeeds*job.MaxOutputBytes)
}

func (b *bounds) jobNames(field string, names []string, most int) {
	b.length(field, len(names), most)
	for _, name := range names {
		b.text(field, name, job.MaxName)
	}
}

func (b *bounds) needStatus(s *run.NeedStatus) {
	if s == nil {
		return
	}
	b.text("need.job", s.Job, job.MaxName)
	b.instant("need.due", s.Due)
	b.id("need.run", string(s.Run))
	b.word("need.result", string(s.Result))
	b.word("need.verdict", string(s.Verdict))
	b.text("need.reason", s.Reason, maxReason)
	b.text("need.cause", s.Cause, maxReason)
	b.failure(s.Failure)
}

func (b *bounds) failure(f *run.Failure) {
	if f == nil {
		return
	}
	b.text("failure.job", f.Job, job.MaxName)
	b.id("failure.run", string(f.Run))
	b.instant("failure.due", f.Due)
	b.instant("failure.at", f.At)
	b.jobNames("failure.via", f.Via, 2*jobstate.MaxVia)
	b.jobNames("failure.told", f.Told, jobstate.MaxTold)
}

func (b *bounds) period(field string, r run.Range) {
	b.instant(field, r.From)
	b.instant(field, r.To)
}

func (b *bounds) known(all []run.Known) {
	if n := run.KnownBytes(all); n > run.MaxKnownBytes {
		b.fail("known takes %d bytes; the limit is %d", n, run.MaxKnownBytes)
		return
	}
	for _, k := range all {
		b.text("known.job", k.Job, job.MaxName)
		b.period("known", k.Range)
		b.outputs("known.outputs", k.Outputs)
		b.hosts("known.hosts", k.Hosts)
	}
}

func (b *bounds) adopted(all []run.Range) {
	b.length("adopted", len(all), jobstate.MaxAdopted)
	for _, r := range all {
		b.period("adopted", r)
	}
}

func (b *bounds) chain(c *run.Chain) {
	if c == nil {
		return
	}
	b.text("chain.id", c.ID, maxWho)
	b.jobNames("chain.needs", c.Needs, job.MaxNeeds)
	b.jobNames("chain.dependants", c.Dependants, job.MaxDependants)
}

func (b *bounds) signal(s *run.Signal) {
	if s == nil {
		return
	}
	b.word("signal.kind", string(s.Kind))
	b.text("signal.from", s.From, job.MaxName)
	b.declared("signal.need.", &s.Need)
	b.text("signal.chain", s.Chain, maxWho)
	b.inherited(s.Timing)
	b.instant("signal.since", s.Since)
	b.period("signal.wants", s.Wants)
	b.tickets(s.Tickets)
	if s.Query != nil {
		b.query(s.Query)
	}
	if a := s.Answer; a != nil {
		b.id("answer.run", string(a.Run))
		b.needStatus(&a.Status)
		b.outputs("answer.outputs", a.Outputs)
		b.estimate(a.Expected)
		b.small("answer.hold", a.Hold.Depth)
		b.small("answer.excused", a.Excused)
		b.jobNames("answer.lacks", a.Lacks, job.MaxOutputs)
		b.instant("answer.through", a.Through)
		b.text("answer.chain", a.Chain, maxWho)
		if a.Asked != nil {
			b.text("answer.asked", *a.Asked, maxWho)
		}
	}
}

func (b *bounds) inherited(t *run.Inherited) {
	if t == nil {
		return
	}
	b.text("timing.schedule", t.Schedule, maxReason)
	b.text("timing.timezone", t.Timezone, maxWho)
	b.jobNames("timing.via", t.Via, 2*jobstate.MaxVia)
	b.length("timing.excluded", len(t.Excluded), 2*jobstate.MaxVia)
	for _, e := range t.Excluded {
		b.declared("timing.excluded.", e.Job())
	}
}

func (b *bounds) query(q *run.Query) {
	b.id("query.run", string(q.Run))
	b.instant("query.due", q.Due)
	b.instant("query.until", q.Until)
	b.instant("query.after", q.After)
	b.text("query.chain", q.Chain, maxWho)
	b.instant("query.from", q.From)
	b.instant("query.at", q.At)
	b.instant("query.stand_in", q.StandIn)
}

func (b *bounds) estimate(e run.Estimate) {
	b.instant("expected.at", e.At)
	b.small("expected.jobs", e.Jobs)
}

func (b *bounds) links(l *jobstate.Links) {
	if l == nil {
		return
	}
	limits := needs.DefaultLimits()
	maxWaiting := 2*limits.Waiting + run.MaxBackfills*run.MaxParallel
	b.length("links.needs", len(l.Needs), job.MaxNeeds+1)
	for i := range l.Needs {
		b.declared("links.needs.", &l.Needs[i])
	}
	if l.Follows && len(l.Needs) == 0 {
		b.fail("links.follows is set without a need")
	}
	b.inherited(l.Timing)
	b.instant("links.retry_at", l.RetryAt)
	b.length("links.waiting", len(l.Waiting), maxWaiting)
	for i := range l.Waiting {
		b.waiting(&l.Waiting[i])
	}
	b.length("links.dependants", len(l.Dependants), job.MaxDependants)
	for i := range l.Dependants {
		b.dependant(&l.Dependants[i])
	}
	b.length("links.results", len(l.Results), needs.MaxEnded+2*(maxActive+maxWaiting))
	for i := range l.Results {
		b.entry(&l.Results[i])
	}
	b.length("links.chained", len(l.Chained), limits.Chains+2*limits.EndedChains)
	for i := range l.Chained {
		b.entry(&l.Chained[i].Entry)
		b.jobNames("chained.needs", l.Chained[i].Needs, job.MaxNeeds)
		b.small("chained.owed", l.Chained[i].Owed)
	}
	b.length("links.chains", len(l.Chains), needs.MaxChains)
	for _, c := range l.Chains {
		b.text("chains.id", c.ID, maxWho)
		b.instant("chains.at", c.At)
		b.instant("chains.stopped", c.Stopped)
	}
	b.length("links.carried", len(l.Carried), jobstate.MaxCarried)
	for _, due := range l.Carried {
		b.instant("links.carried", due)
	}
	b.ranges("postponed.ranges", l.Postponed.Ranges)
	b.instant("postponed.until", l.Postponed.Until)
	b.length("links.lost", len(l.Lost), maxWaiting)
	for _, lost := range l.Lost {
		b.id("lost.run", string(lost.Run))
		b.instant("lost.due", lost.Due)
		b.instant("lost.from", lost.From)
		b.small("lost.earlier", lost.Earlier)
	}
	b.instant("passed.through", l.Passed.Through)
	b.text("passed.reason", l.Passed.Reason, maxReason)
}

func (b *bounds) waiting(w *jobstate.Waiting) {
	b.id("waiting.run", string(w.ID))
	b.instant("waiting.due", w.Due)
	b.word("waiting.trigger", string(w.Trigger))
	b.text("waiting.backfill", w.Backfill, maxWho)
	b.own("waiting.own", w.Override)
	b.instant("waiting.until", w.Until)
	b.length("waiting.unmet", len(w.Unmet), job.MaxNeeds+1)
	for _, u := range w.Unmet {
		b.text("unmet.job", u.Job, job.MaxName)
		b.word("unmet.status", u.Status)
		b.small("unmet.hold", u.Hold.Depth)
		b.small("unmet.excused", u.Excused)
		b.id("unmet.run", string(u.Run))
		b.text("unmet.chain", u.Chain, maxWho)
	}
	b.text("waiting.skip", w.Skip, maxReason)
	b.needStatus(w.SkipNeed)
	b.instant("waiting.since", w.Since)
	b.instant("waiting.met", w.Met)
	b.instant("waiting.not_before", w.NotBefore)
	b.duration("waiting.late_ms", w.Late)
	b.failure(w.Failure)
	b.estimate(w.Expected)
}

func (b *bounds) dependant(d *needs.Dependant) {
	b.period("dependant.wants", d.Wants)
	b.text("dependant.job", d.Job, job.MaxName)
	b.declared("dependant.need.", &d.Need)
	b.length("dependant.queries", len(d.Queries), needs.DefaultLimits().Queries)
	for i := range d.Queries {
		b.query(&d.Queries[i].Query)
		b.word("query.answer", d.Queries[i].Answer)
	}
	b.length("dependant.chains", len(d.Chains), maxNotify)
	for _, c := range d.Chains {
		b.text("chains.chain", c.Chain, maxWho)
		b.instant("chains.due", c.Due)
	}
}

func (b *bounds) entry(e *needs.Entry) {
	b.instant("result.due", e.Due)
	b.instant("result.through", e.Through)
	b.word("result.result", string(e.Result))
	b.id("result.run", string(e.Run))
	b.text("result.chain", e.Chain, maxWho)
	b.instant("result.at", e.At)
	b.text("result.reason", e.Reason, maxReason)
	b.text("result.cause", e.Cause, maxReason)
	b.small("result.hold", e.Hold.Depth)
	b.failure(e.Failure)
	b.outputs("result.outputs", e.Outputs)
}
