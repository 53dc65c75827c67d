// Package needs is the upstream side of needs. An Upstream keeps the results of a job and the open
// queries of its dependants, and decides what the results mean for those.
// Package shard calls it, and carries queries and answers between the jobs.
//
// The upstream job decides, because only its shard knows its due times for certain. A need with
// match: latest is about one due time:
//
//	result      on: success   on: failure   on: always
//	pending     wait          wait          wait
//	unknown     wait          wait          wait
//	succeeded   met           never         met
//	expired     wait          never         met
//	failed      wait          met           met
//	skipped     never         never         met
//
// With match: all, one failed due time meets on: failure. Otherwise all must be met, and a
// skipped one waits for a backfill. Due times that are not_due do not count.
//
// The next due time stands in for one that the job has missed. on: any_failure is like on: failure.
// For it and for on: always, a due time that a failure holds up counts as failed.
//
// A success counts as pending while the backfill of a chain has yet to repeat it.
//
// standing.go says which of the runs of a due time gives its result. Only results that nobody is known to need are forgotten (retention.go).
//
// The package is pure, and imports of Belfry only job, past and run.
package needs
