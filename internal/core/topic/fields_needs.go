package topic

import (
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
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
		b.fail("%s takes %d bytes; at most %d are read", field, n, bytes)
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
	b.jobNames("failure.via", f.Via, 2*shard.MaxVia)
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
	if s.Query != nil {
		b.query(s.Query)
	}
	if a := s.Answer; a != nil {
		b.id("answer.run", string(a.Run))
		b.needStatus(&a.Status)
		b.outputs("answer.outputs", a.Outputs)
		b.estimate(a.Expected)
	}
}

func (b *bounds) inherited(t *run.Inherited) {
	if t == nil {
		return
	}
	b.text("timing.schedule", t.Schedule, maxReason)
	b.text("timing.timezone", t.Timezone, maxWho)
	b.jobNames("timing.via", t.Via, 2*shard.MaxVia)
}

func (b *bounds) query(q *run.Query) {
	b.id("query.run", string(q.Run))
	b.instant("query.due", q.Due)
	b.instant("query.until", q.Until)
	b.instant("query.after", q.After)
	b.text("query.chain", q.Chain, maxWho)
	b.instant("query.from", q.From)
}

func (b *bounds) estimate(e run.Estimate) {
	b.instant("expected.at", e.At)
	b.small("expected.jobs", e.Jobs)
}

func (b *bounds) links(l *shard.Links) {
	if l == nil {
		return
	}
	b.length("links.needs", len(l.Needs), job.MaxNeeds)
	for i := range l.Needs {
		b.declared("links.needs.", &l.Needs[i])
	}
	if l.Follows && len(l.Needs) == 0 {
		b.fail("links.follows is set without a need")
	}
	b.inherited(l.Timing)
	b.instant("links.retry_at", l.RetryAt)
	b.length("links.waiting", len(l.Waiting), shard.MaxWaiting+run.MaxBackfills*run.MaxParallel)
	for i := range l.Waiting {
		b.waiting(&l.Waiting[i])
	}
	b.length("links.dependants", len(l.Dependants), job.MaxDependants)
	for i := range l.Dependants {
		b.dependant(&l.Dependants[i])
	}
	b.length("links.results", len(l.Results), 2*(needs.MaxEntries+maxActive+2*shard.MaxWaiting))
	for i := range l.Results {
		b.entry(&l.Results[i])
	}
	b.length("links.chained", len(l.Chained), shard.MaxChained)
	for i := range l.Chained {
		b.entry(&l.Chained[i].Entry)
		b.jobNames("chained.needs", l.Chained[i].Needs, job.MaxNeeds)
	}
}

func (b *bounds) waiting(w *shard.Waiting) {
	b.id("waiting.run", string(w.ID))
	b.instant("waiting.due", w.Due)
	b.word("waiting.trigger", string(w.Trigger))
	b.text("waiting.backfill", w.Backfill, maxWho)
	b.own("waiting.own", w.Override)
	b.instant("waiting.until", w.Until)
	b.length("waiting.unmet", len(w.Unmet), job.MaxNeeds)
	for _, u := range w.Unmet {
		b.text("unmet.job", u.Job, job.MaxName)
		b.word("unmet.status", u.Status)
	}
	b.failure(w.Failure)
	b.estimate(w.Expected)
}

func (b *bounds) dependant(d *shard.Dependant) {
	b.text("dependant.job", d.Job, job.MaxName)
	b.declared("dependant.need.", &d.Need)
	b.length("dependant.queries", len(d.Queries), shard.MaxQueries)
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
	b.failure(e.Failure)
	b.outputs("result.outputs", e.Outputs)
}
