// Package status contains the facts that one goroutine of a scheduler publishes for the others. Heartbeats,
// the readiness check and the gauges are computed from them. No reader ever waits for a writer, so
// all three keep working while a shard is stuck in a transaction. It imports no other part of the scheduler.
package status
