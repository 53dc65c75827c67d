// Package past says which due times a job has had. Shards, the planner of backfills and repairs, explain
// and the pages all ask DueTimes, so none of them derives the past from today's schedule.
//
// # Earlier schedules
//
// A job's state has a Record: a list of periods, each with the schedule, the zone and the calendars that the
// job had then. All time outside of these periods follows the current definition.
//
//	        backfilled           created          edited             now
//	-----|=============|------------|===============|-----------------|---
//	     02:00 daily     current     02:00 daily      current
//
// Three things add a period:
//
//   - An edit ends the current schedule, at the newest due time that it has decided. If old and new have had
//     the same due times so far, as when next year's holidays are added, nothing is recorded.
//   - A backfill from before the job's creation keeps the schedule that it has used. One that is asked to use
//     the current schedule replaces the periods that it covers.
//   - New time zone data keeps the offset from UTC with which the due times were decided.
//
// # The period of a run
//
// A run covers the time since DueTimes.Previous. That must not change once a run was told of it, so a recorded
// period also includes the due time before its first one. The periods of a job's runs then have no gap and no overlap.
//
// # What is not known
//
// A Record keeps MaxPeriods periods with MaxBytes of calendars, and forgets the oldest. Releases up to 0.12 only
// noted when a schedule was replaced. In both cases, DueTimes uses the current schedule and Known says that this is a
// guess. Nothing may be repeated on that guess unless a user asks for it.
//
// # What became of a due time
//
// The ledger has the runs of a due time, and needs.Standing says which of them gives its result. A shard applies
// that rule as runs end, and chain.Facts applies it to the ledger.
//
// The package is pure, and imports of Belfry only job and schedule.
package past
