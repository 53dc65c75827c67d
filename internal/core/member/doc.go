// Package member says which schedulers and workers live, and which scheduler owns
// which shard. It reads both off the log of heartbeats and off nothing else: all readers
// of the same log come to the same answer. While Kafka is down the log stands still,
// and nobody is declared dead.
//
// # The states of a member
//
//	       first heartbeat
//	           │
//	           ▼     10 heartbeats of one       60 heartbeats of one
//	┌────────▶ live ── scheduler ──▶ silent ── scheduler ──▶ gone ─┐
//	│           │  ◀─── its heartbeat ──────┘                     │     │
//	│           └── a heartbeat that says so ──▶ left ────────────┤     │
//	└─────────────── its heartbeat, or a newer incarnation ───────┘     ▼
//	                                               forgotten after an hour
//
// A scheduler is never silent: it is gone after 4 heartbeats of another one.
//
//	            heartbeats            its status decides
//	scheduler   each 0.5 s       live: it owns its share of the shards (Owners);
//	                             gone, left: others take them over
//	worker      each second      live: it is given runs, if it claims;
//	                             silent: the runs it has not started are placed again;
//	                             gone, left: the runs it has started are lost
//
// # Lanes
//
// The first partitions of the topic are its lanes. Every member sends heartbeats in each of them.
// Each lane is held by other brokers, so that some lane goes on whichever broker dies.
// A lane has a clock of its own: the heartbeats of schedulers in it. While it stands still,
// no time passes there.
//
//	            is silent or gone if it is so
//	worker      in one lane, and the others have gone on without it for 3 heartbeats
//	scheduler   in most lanes
//
// A majority will do for schedulers, since Kafka itself lets only one owner of a shard
// commit. Nothing stops a command that has been started: workers need a proof. So a
// scheduler acts on the status of a worker only once every lane has a gap (IsGap).
//
// # When a worker is silent
//
// Package dispatch says why no attempt starts twice. For workers without checks_starts, it relies on the
// following. A worker starts runs as long as some lane has acknowledged a heartbeat that is less than
// 2.5 s old. After 4 s without one it gives back all runs that it has not started
// (package claim). A scheduler that takes the worker for silent recalls them, and has other workers start
// them. These are the reasons why it never does so too early:
//
//  1. A scheduler reads back its own heartbeats. When it has read one, it has read all that
//     the lane held when it sent that heartbeat.
//  2. So there is a moment at which it knows the contents of every lane: the time when
//     it sent the heartbeat that it has read last in the lane that lags behind most.
//  3. It takes the worker for silent only if, at that moment, the worker's latest heartbeat
//     was at least 4.25 s old in every lane (Confirmed). A lane that stood still may bring a
//     heartbeat late; if another lane had brought it or a later one, it is as old as that. How
//     many heartbeats were missed matters less: that keeps the scheduler from giving up on workers
//     that come back together with Kafka.
//  4. At that moment, then, the worker had no acknowledgement of a heartbeat younger than
//     4.25 s. It has given back its runs, or does so before it takes in the next
//     acknowledgement, since it looks at the clock first.
//  5. The worker may be back since, and have claimed other runs. Each claim names the
//     worker's latest heartbeat. A claim that names a later heartbeat than the scheduler has read
//     in every lane is left alone (Behind).
//
// A heartbeat also lists the claims whose start it announces, for the time in which the topic
// of events stands still. One lane that has the heartbeat is enough: a scheduler that judges
// the worker has read all lanes.
//
// None of this is needed if only the worker's process dies. Its keeper kills all commands and
// then has a last heartbeat sent that says so (Died): nothing of that incarnation runs or will start.
// With the embedded broker, the next process sends it.
//
// A worker may say nothing of lanes. It then sends heartbeats in the first lane, and is
// judged in that alone.
//
// # Clocks
//
// No status depends on a clock. But a scheduler whose clock most hosts contradict, or the brokers and
// another scheduler, says in its heartbeats that it has left, until they agree (Clocks).
//
// # What holds at all times
//
//   - Each scheduler's heartbeats are counted for themselves. Neither the heartbeats of several
//     schedulers together nor a burst of one make time pass faster.
//   - An incarnation heartbeats in the same lanes from its beginning to its end.
//   - Of two incarnations of one name the incarnation with the higher number counts. The other is
//     superseded, and ends itself when it reads so.
//   - Two readers of the same log never name two owners of a shard.
//
// # Bounds
//
//	names known            50,000
//	dead that are shown    1,000, for an hour
//	schedulers counted     256 a lane
//	clocks compared        1,000
//	lanes                  16
//
// The package is pure. It must never import a clock, a context, the network, a lock, a
// random source or any package of Belfry but job, run and instant.
//
// # What you might not expect
//
//   - Heartbeats list numbers instead of runs. A worker numbers its claims, and a heartbeat names
//     ranges of these numbers (Claims). This way 30,000 runs fit into less than a kilobyte.
//   - A worker that loses contact for more than 4 s returns all runs that it has not started, including
//     those already announced. Shards wait at least 5 s before they place such runs again, so no run is
//     in two places.
//   - Heartbeats that arrive in a burst do not count as time. Heartbeats of one scheduler less than 400
//     ms apart count once. No member is treated as silent or gone if the reader itself heard from it
//     more recently than that (Confirmed).
//   - A dead worker may still say goodbye. Its keeper kills its commands and then sends a last
//     heartbeat (SendLastHeartbeat), upon which the worker is gone at once.
//   - Schedulers tell a worker when another process has taken its name, and the worker then stops.
//     Workers do not read heartbeats themselves, because each would have to read those of all others. A
//     restarted worker gets a higher incarnation number even if its clock was set back.
package member
