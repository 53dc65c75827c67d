// Package executor owns what all executors have in common: the Executor interface, the
// Attempt that they get, and the handling of its output (Stream, Bounded). Each executor
// is a package below this one, and unless it is a Committer passes the suite in
// test/harness/executors. docs/internals/changes.md says how to add one.
//
// The package must never connect to Kafka, or import the worker or an executor.
//
// # What you might not expect
//
//   - Each HTTP call has a connection of its own (httpcall), because Go's transport repeats requests. A
//     call without an answer is lost, not timed_out.
//   - A Kafka message and its finished event are one transaction, so a lost attempt has sent nothing
//     and is always repeated.
//   - An unhealthy executor is left out of the heartbeat (checkHealth), so shards treat the worker as
//     one without it. A run that meets the outage goes back even after its starting (Unavailable).
package executor
