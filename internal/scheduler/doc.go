// Package scheduler runs one scheduler process. For each shard that it owns, a scheduler reads from Kafka
// what the core (package shard) must know, and commits what the core decides. It meets workers only in
// the topics, and must never import another role.
//
// This package only wires the packages below it. Each of them may import only those in later rows:
//
//	membership  follows the heartbeats, and starts and stops the owners of shards
//	export      takes each shard over once, to carry its jobs to another Kafka
//	owner       takes one shard over, loads it, steps its core, commits, and saves it
//	process     the settings of this scheduler, and its one instance of each of the following
//	queues      how many partitions the queues have, and which of them are offline
//	hostclock   the time by which shards decide, and whether it is in doubt
//	metrics     the counters, and the gauges that are computed from the status
//	status      what the owners and the watcher publish for heartbeats, readiness and gauges
//
// Records flow like this:
//
//	members ──▶ watcher ──who owns what, membership snapshots──▶ owner of a shard ──▶ transactions
//	   ▲                                                           │        ▲
//	heartbeater ◀───────────────────── status ◀────────────────────┘     consumer ◀── jobs, commands, events
package scheduler
