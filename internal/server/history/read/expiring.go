package read

import (
	"context"
	"math"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Expiring returns that part of the Status, without looking at the health of all jobs.
func (d *Reader) Expiring(ctx context.Context) (status.Expiring, error) {
	now, ofAccess := d.o.Now(), d.accessEnds(ctx)
	facts := diagnosis.Facts{Now: now, Members: d.members.Roster(0, false, now), Limited: access.Of(ctx).Scope.LimitsRights()}
	return view(ctx, d, func(q *snapshot) status.Expiring {
		facts.Graph = q.links().Graph
		return status.ExpiringOf(q.endsOfJobs(&facts), &facts, ofAccess)
	})
}

// accessEnds leaves out the tokens unless the principal may list them.
func (d *Reader) accessEnds(ctx context.Context) (ends status.AccessEnds) {
	if d.o.AccessEnds != nil {
		ends = d.o.AccessEnds(ctx)
	}
	who := access.Of(ctx)
	who.Scope.Chosen = nil // a label that filters the pages takes no right away
	if who.MayAll(access.Admin) != nil {
		ends.Tokens = nil
	}
	return ends
}

// endsOfJobs returns a list with the ends of the visible jobs that may need a warning.
func (q *snapshot) endsOfJobs(facts *diagnosis.Facts) *expiry.List {
	until := model.Micros(facts.Now.Add(expiry.WarnBefore))
	if slices.ContainsFunc(facts.Members.Members, losesTrust) { // that concerns signatures with any end
		until = math.MaxInt64
	}
	const query = `SELECT e.job, e.kind, e.name, e.at, j.cluster, j.applied FROM ends e CROSS JOIN jobs j ON j.name = e.job
		WHERE e.at <= ? AND j.digest IS NOT NULL`
	list := expiry.NewList(facts.Now)
	var jobName, kind, name, cluster string
	var at, applied int64
	for range q.Query(query, until).Rows(&jobName, &kind, &name, &at, &cluster, &applied) {
		if q.visibility.Job(jobName) {
			list.AddEndOfJob(expiry.End{Kind: expiry.Kind(kind), Name: name, At: model.Instant(at)}, jobName, cluster, model.Instant(applied))
		}
	}
	return list
}

func losesTrust(m member.Listed) bool {
	return slices.ContainsFunc(m.Expiring, func(e expiry.End) bool { return e.Kind == expiry.TrustedKey })
}
