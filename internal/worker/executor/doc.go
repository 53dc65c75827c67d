// Package executor owns what all executors have in common: the Executor interface, the
// Attempt that they get, and the handling of its output (Stream, Bounded). Each executor
// is a package below this one, and unless it is a Committer passes the suite in
// test/harness/executors. CONTRIBUTING.md says how to add one.
//
// The package must never connect to Kafka, or import the worker or an executor.
package executor
