// Package jobstate has what a shard stores about a job: its unfinished runs, its last results,
// its backfills, and its links to other jobs, hosts, locks and timers. A JobState is a record of the
// state topic, so its JSON must stay readable for every release.
//
// The methods read a state or record a decision in it. Package shard makes the decisions, and
// JobState.Replay repeats them from the events.
//
// Start with job.go, which has JobState, and active.go, which has an unfinished run. Some terms recur:
//
//   - A run is staged if it was put on a queue ahead of its start time.
//   - A job with `each` has one parent run for a due time, and one child run for each host.
//   - A need is a dependency on another job, the upstream job. A follower takes its due times from that job.
//   - A due time is decided once it has a run or has been skipped.
//
// The package is pure, and must never import shard.
package jobstate
