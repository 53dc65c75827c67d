// Package sim simulates many schedulers and workers, with Kafka between them, in
// virtual time. A seed determines everything that happens. So a seed that fails is
// a test case: it always gives the same trace.
//
//	real code: member.View, shard.Intake, shard.Shard, claim.State
//	simulated: their shells, Kafka, clocks, processes, users
//
//	 users ──jobs, requests──▶ log ◀──▶ scheduler ▶ loop ▶ term ▶ Intake ▶ Shard
//	 faults ──▶ nodes, brokers   ▲
//	                             └────▶ worker ▶ claimer, State
//	                             └────▶ check: compares the result with the promises
//
// # Kafka
//
// The simulated log has transactions, fencing, visibility and consumer groups like
// Kafka. It is as slow and loses as much as Kafka is allowed to. There are three
// brokers. While one of them is away, its partitions acknowledge nothing until its
// session has ended.
//
// It has no deposed leader that still answers, no unreadable records, no missing queues, no two live
// processes with one name, and it loses no replicated record. Only the clocks of workers stop or run at another rate.
//
// # Shells
//
// The simulated shells do the same as packages scheduler and worker, in the same
// order and with the same waiting times. They make no decisions: the real cores
// decide when a shard steps, which steps need a transaction, and which runs a worker
// claims and starts.
//
// # Repeated claims
//
// In the worlds of WithRepeatedClaims, Kafka commits some claims and reports them as failed. The
// simulated worker believes that, which the real one must not do. These worlds test the cores alone.
//
// # Slow commits
//
// In the worlds of WithSlowCommits, claims and recalls take up to ten seconds to reach the log, while
// heartbeats arrive in time (slow_commits.go).
//
// # Pauses
//
// In the worlds of WithPauses, a worker's clocks stop with its machine or run at another rate, Kafka deletes
// heartbeats that announced starts, and workers are replaced while they are cut off (pauses.go).
//
// # Wrong times
//
// In the worlds of WithWrongTimes, clocks are wrong by minutes, hours or years, machines are suspended, and topics
// expire during long stops (wrong_times.go). check.JudgeTime judges them by the true time. Those of
// WithDeployments mix short jumps with holds, each, overlap: replace and reused names (deployments.go).
//
// # Graphs
//
// In the worlds of WithGraph, jobs need each other, and users repair runs and request chains
// (graph.go). A shard writes its signals to the events of other shards in its own transaction.
//
// # Hosts and timers
//
// In the worlds of WithHosts, jobs run on each worker and take locks (hosts.go). In those of
// WithTimers, an application sets and cancels timers (timers.go).
//
// # Overload
//
// The worlds of WithOverload have too few slots, slow commits and an outage (overload.go). The judge
// then also looks at which run got each slot, and at how soon the backlog was gone.
//
// # Planted faults
//
// A Mutant changes the inputs or effects of a core, as if the core or its shell had a
// fault. For each mutant, several of a few seeds must fail (TestMutantsAreFound), so most have
// a world (mutant_worlds.go) or a trap (trap.go) in which they often matter. Package check only
// sees the records of a world and does not know about mutants. Such a world or trap must pass without the fault.
package sim
