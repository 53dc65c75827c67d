// Package jobstate has what a shard stores about a job: its unfinished runs, its last results,
// its backfills, and its links to other jobs, hosts, locks and timers. A JobState is a record of the
// state topic, so its JSON must stay readable for every release.
//
// The methods read a state or record a decision in it. Package shard makes the decisions, and
// JobState.Replay repeats them from the events.
//
// The package is pure, and must never import shard.
package jobstate
