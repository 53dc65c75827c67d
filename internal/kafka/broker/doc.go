// Package broker implements the embedded broker, which speaks Kafka's protocol
// within this process. It is meant for a single machine without a Kafka.
//
// It is based on franz-go's kfake, a broker for tests, and adds what is
// necessary for real use:
//
//   - Clients connect to package front, and must authenticate with the secret of
//     the data folder. Other commands of the same user find it (announce.go).
//   - Package disk has the files of the data folder, and package repair checks
//     them at each start. Damage stops the start until Salvage has run (salvage.go).
//   - Package archive has the backups that Restore reads (restore.go).
//   - kfake's own compaction loses data when the process is killed, so it is
//     turned off. Instead, the cleaner (cleaner.go) rewrites old segments of all
//     topics into large compressed batches, because kfake needs memory for each
//     batch, and compacts them at that. kfake learns
//     of the new segment through its unexported fields (kfake_state.go).
//   - A start compacts too, and writes the snapshots without which kfake would
//     load whole partitions into memory.
//   - If the folder is larger than its limit, the cleaner deletes the oldest
//     records that the caller does not need (max_size.go).
//   - Producers without a transactional ID expire after an hour (producers.go).
//   - Expired records are deleted at start-up and hourly (retention.go), and then
//     removed from their segments (erase.go). Each partition keeps a last batch, which
//     may be a marker. Without it, kfake would restart the offsets at 0.
//   - Durable writes are only acknowledged when they are on disk, together with
//     everything before them (durable.go, sync.go). Hosts outlive a power cut, so
//     they only get answers about what is on disk.
//   - After a failed write or sync, the broker writes and answers nothing more
//     (failure.go, kfake_files.go).
//   - If the disk is nearly full, the broker accepts no more records, but
//     open transactions can still be committed (space.go). It first uses the space
//     that it has set aside (set_aside.go, spare_files.go).
//
// The documentation lists these limits:
//
//   - There is one broker with one replica and a single goroutine for all
//     requests. It belongs to one process of one user.
//   - It accepts 1024 connections, 128 of them unauthenticated. Requests may
//     have 100 MiB, or 8 KiB before authentication. A topic can have 1000
//     partitions (partition_limit.go). Authenticated clients are trusted not to overload
//     the broker.
//   - The folder can exceed its limit by what is written in two minutes, and by
//     what may not be deleted.
//   - A power cut may lose what followed the last sync, up to 30 seconds.
//     A crash of the process loses nothing.
//   - After a crash, a state log that was shortened looks like a torn one, and
//     JSON files other than the topics are only checked for their syntax.
//   - Every join restarts a group's rebalance timer, so members must not come
//     and go faster than the rebalance timeout.
//   - If the process crashes while a topic is being deleted, the folder may need
//     Salvage.
//
// The package imports nothing of Belfry but metric, topic and clock. Only the code that
// starts the broker may import it; everything else uses it like any Kafka.
package broker
