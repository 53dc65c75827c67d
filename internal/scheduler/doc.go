// Package scheduler runs one scheduler process: it reads from Kafka what the
// core of each shard (package shard) must know, and commits what the core
// decides in transactions. It meets workers only in the topics and must
// never import another shell.
//
//	members ──▶ watcher ──who owns what──▶ loop of a shard ──▶ term
//	   ▲           └──membership snapshots of workers─────────────────────▶  │  ▲
//	   │                                                        │  │
//	 beater                                 transactions ◀──────┘  └── consumer ◀── jobs, commands, events
//
// # Goroutines
//
//	beater   sends a heartbeat into each lane of members every half second
//	watcher  folds the heartbeats into a view; starts and stops loops as the owners change
//	surveyor asks every second where the events end, so that a shard knows when to believe a membership snapshot
//	claims   ends the open transactions of workers that fell silent; runs only then
//	loop     takes a shard over, steps its core and commits; one for each owned shard
//	consumer reads the shard's jobs, commands and events while the loop commits
//	commands holds commands back until the definitions written before them were read
//
// # The life of a loop
//
//	fencing ──▶ loading ──▶ owned ──▶ stopped
//	   ▲           │          │
//	   └─ waiting ◀┴──error───┘
//
//	fencing  takes the shard's transactional ID, which ends what the last owner
//	         left open, and commits a barrier behind everything that owner wrote
//	loading  reads the written states up to the barrier, replays the events
//	         beyond them, and reads the definitions
//	owned    gathers inputs, steps the core and commits, again and again
//	waiting  pauses for 0.1 s, later for up to 2 s, after any error
//	stopped  another scheduler owns the shard, or the process ends and has saved it (stop.go)
//
// # What holds at all times
//
//   - Only the loop of a shard touches its core, only the watcher the view.
//   - A decision, the run it dispatches, its ledger entries and how far the topics
//     were read are one transaction.
//   - After an error nobody knows whether a transaction was committed. The loop
//     then drops the core and builds it again from the log.
//   - A record that Kafka keeps refusing sets its job aside, or closes its
//     cluster, so that the next term does not fail in the same way (refusal.go).
//   - A shard learns what the heartbeats say of workers only after it has read every
//     event that was written before (shard.Intake).
//
// # Bounds
//
//	records decoded ahead while loading   6 chunks of 250 for each shard
//	large shards loaded at once           one for two processors, at least 2
//	batches of commands held back         16, then the consumer waits
//	jobs that stay set aside for size     1,000 a shard; beyond it the oldest is tried once more
//	shards in an urgent step              2; others wait for at most 1 s
//	effects carried, uncommitted          1,000 records a shard, for 1 s
//	signals for offline partitions        256 KiB a shard, then the shard waits
//	a transaction                         45 s; 3 s once the loop is stopped
//	heartbeats read at the start               those of 5 minutes, 10,000 to 200,000
//
// # What you might not expect
//
//   - A transaction may wait longer than it takes to replace a scheduler. While a dead broker still
//     counts as in sync, Kafka acknowledges nothing; giving up would only add a take-over to the delay.
//     A scheduler that was fenced in the meantime learns it when Kafka continues.
//   - Runs are staged half a second earlier than the lead says (leadWithOffset), so that this work does
//     not meet the starts at full seconds.
package scheduler
