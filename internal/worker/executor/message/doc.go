// Package message is the executor of jobs that send a Kafka message. A read_committed consumer
// sees the message of a run at most once, and exactly once if the run succeeds. Unless the
// topic refuses the message, or the run is cancelled or times out, the run does succeed.
//
// # The transaction
//
// The message and the run's `finished` event are one transaction, so either both count or
// neither does. The attempts that wait for the same topic share a transaction.
//
//	step                                       if it fails
//	1 look up the topic's partitions           failed or lost
//	2 write the message, wait for the ack      abort; failed or lost
//	3 write `finished`, wait for the ack       abort; lost
//	4 ask claim.State.MayCommit                abort; lost, cancelled or timed_out
//	5 commit                                   report nothing
//
// Before step 5 nobody can commit the transaction, so the worker reports the outcome like that
// of a command. From step 5 on it only forgets the run (claim.Committed). If it does not learn
// how the commit ended, the log decides: the shard reads `finished`, or finds that heartbeats do
// not list the run and calls it lost.
//
// # Why a lost attempt has sent nothing
//
// A shard calls a started attempt lost because of a membership snapshot. The scheduler looks up
// the high watermark of events after it has taken the snapshot, and the shard acts only when it
// has read up to there with read_committed. An open transaction stops that reader at the last
// stable offset. So if `finished` was acknowledged before the snapshot, the shard waits until
// the transaction has ended, and has then read `finished` exactly if the message counts.
//
// It remains to show that no attempt is committed which an earlier snapshot takes away. A snapshot
// does so in three cases:
//
//   - The worker has died or left. Then it asks nothing after the snapshot.
//   - Its heartbeats do not list the run. They do until the attempt has ended.
//   - No heartbeat of its incarnation came for 30 s, or for 4.25 s if another process has taken
//     its name (package member). The shard commits a recall before that snapshot. MayCommit looks
//     for a recall after the acknowledgement, as a worker does before a start (package dispatch).
//
// The transaction's timeout has no part in this argument: brokers enforce that up to 10 s late, or
// later after a change of the coordinator, and accept a commit until they do.
//
// A shard therefore dispatches a lost attempt again whatever on_lost and retries say
// (job.Kind.Transactional).
//
// # Requests that arrive late
//
// Without KIP-890 all transactions of a producer have the same epoch, so a delayed write or commit
// can take effect in the next one. The executor therefore aborts by initialising the
// transactional ID again, which raises the epoch, and does the same whenever package txn
// says that the producer is spent.
//
// # What an attempt holds up
//
// From step 3 to the commit, the transaction holds back the readers of a partition of events. It
// gets there only when the user's topic has the message, so that a bad topic holds back nobody.
// If the worker freezes or dies meanwhile, schedulers fence its transactional IDs as soon as it
// is silent or dead, and so does its next process.
//
// A topic has one transaction at a time. An ID cannot be used again until its abort has reached
// the topic, so a topic may tie up two of the 16 IDs. A topic that is missing or has no leader
// gets none. Once a topic has made no progress for 3 s, only 16 attempts wait for it, and
// further ones give their call slots back at once.
//
// The package must never import the worker or another executor.
package message
