// Package needs keeps the results of a job's due times and decides what they mean for the jobs
// that need it. Package shard calls it, and carries queries and answers between the jobs.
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
// The package is pure, and imports of Belfry only job, schedule and run.
package needs
