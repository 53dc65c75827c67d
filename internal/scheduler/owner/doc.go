// Package owner runs the shards that belong to a scheduler. An Owner takes one shard over, loads its core (package
// shard) from the log, steps it, and commits what it decides. It does not know why the shard is its own, and
// must not import package membership.
//
// # The life of an owner
//
//	fencing ──▶ loading ──▶ stepping ──▶ stopped
//	   ▲           │           │
//	   └─ waiting ◀┴───error───┘
//
// As in Raft, the time from one take-over to the next error or owner is called a term. Read the files in this order:
//
//	owner.go   starts a new term after each error, after a pause of 0.1 s to 2 s
//	term.go    fences the previous owner, and wires the types below for one term
//	load.go    loader reads the saved states, replays the events since, and reads the definitions
//	gather.go  inbox collects inputs until the next step is due
//	step.go    stepper calls the core, and hands its effects to the committer
//	commit.go  committer writes the effects in one transaction, which encode.go fills
//	report.go  counts and logs what was committed
//	stop.go    saves the shard when the process stops
//
// # Goroutines
//
// All of those run on the owner's goroutine, which alone touches the core. Three more run beside it while it steps, so that
// reading goes on during a commit. They send it batches over one channel:
//
//	consumer       reads the shard's partitions of jobs, commands and events
//	delayCommands  holds commands back until the definitions that were written before them have been read
//	timerFeed      loads the shard's timers, and reads the requests for them
//
// # What holds at all times
//
//   - A decision, the run that it dispatches, its events, and how far the topics were read are one transaction.
//   - After an error, nobody knows whether a transaction was committed. The owner then drops the core, and
//     loads it again from the log.
//   - If Kafka keeps refusing a record, its job is set aside or its cluster is closed, so that the next term does
//     not fail in the same way (refusal.go).
//   - A shard learns what the heartbeats say about workers only after it has read every event that was
//     written before (shard.Intake).
//
// # Limits
//
//	records decoded ahead while loading   6 chunks of 250 for each shard
//	large shards loaded at once           one for two processors, at least 2
//	batches of commands held back         16, then the consumer waits
//	jobs that stay set aside for size     1,000 a shard; beyond it, the oldest is tried once more
//	shards in an urgent step              2; others wait for at most 1 s
//	effects carried, uncommitted          1,000 records a shard, for 1 s
//	signals for offline partitions        256 KiB a shard, then the shard waits
//	a transaction                         45 s; 3 s once the owner is stopped
//
// A transaction may wait longer than it takes to replace a scheduler. While a dead broker still counts as in sync,
// Kafka acknowledges nothing, and giving up would only add a take-over to the delay. A scheduler that was
// fenced in the meantime learns of that when Kafka continues.
package owner
