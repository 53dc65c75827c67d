// Package timers is the layer of a shard that applies requests for timers, and makes the runs of those that are due.
//
// Timers are not part of their job's state. The shell loads them after the shard has begun to decide, so
// that only timers wait for that. Each Step calls Begin, and then Advance for each job that it returns.
package timers
