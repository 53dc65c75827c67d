// Package history implements the run history: it folds Belfry's topics into a
// SQLite file with jobs, runs, dead letters and members, so that the web
// interface and the API can answer without reading topics. Each server has its
// own file, and rebuilds it from the log if it is lost. Servers only share
// Kafka.
//
// # Guarantees
//
// The results of queries only depend on the records of each partition. The size
// of batches, the order between partitions, crashes and the time of pruning do
// not matter. A rebuilt file lacks four things if they are older than the log:
// runs that the events topic no longer contains, definitions removed by
// compaction, missed deadlines that sent no notice, and the last success
// of a job without rows. Run IDs are hashes
// that include the name of the job. If two jobs write events with the same ID,
// each gets its own run, and lists may omit one of the two at the end of a
// page.
//
// # The file
//
// schema/NNN_*.sql are the migrations; PRAGMA user_version is the number of
// those applied. Released migrations never change. Tables:
//
//	offsets       the position in each partition, written together with the data
//	runs          runs, and due times skipped together: the columns that lists
//	              search, and the complete ledger.Run as a body (pack.go)
//	jobs, labels, definitions, contents
//	              names, current definitions, and all that were ever applied
//	stands        the state of each job, derived from its runs: strip and counts
//	blocked       what needs keep from running, copied from the states of jobs
//	verdicts      stalls and missed deadlines, copied likewise
//	rosters, locks, timers, holds
//	              the hosts of jobs, the queues of locks, the counts of timers and the holds, copied likewise
//	minutes, quarters, hours
//	              counts per cluster and minute, and per job and quarter of an hour;
//	              histograms per cluster and hour
//	totals        counts and histograms per job and day, for Report; recount.go computes them after an upgrade
//	deadlines     the missed done_by and expect_success_within, from the states and the notices
//	gaps          the time ranges for which counts may be too low
//	tails, chunks the end of the output of runs
//	deletions     the runs whose output is deleted, and is in no other table
//	dead, settled dead letters, and what shards decided about their runs
//	beats         the latest heartbeats of each member, to restore their view; they
//	              wait for the transaction of other records (fold_heartbeats.go)
//	entries       audit log and notices, as written
//	pruned        how recent the removed runs were, so that a list knows when it may lack some
//	backfills, unreadable, sums
//
// Only package ledger folds runs: for the runs in a batch, a ledger is created
// (load), folded, and stored (fold_events.go). The counts of a run only depend
// on its columns (columns.go). When a run changes, its old contribution is
// subtracted and its new one added.
//
// The definition that a run used is found by the version in its events
// (job.Job.Version). If several definitions have this version, it is the latest
// that was applied before the last attempt was enqueued, according to the
// clocks of the writers. Events of earlier releases have no version; then it is
// the definition that was current at that time (ranBy).
//
// # Visibility
//
// Every query answers for the principal in its context (access.Of), as if what is hidden
// from it did not exist. Visibility has the rules, visible.go applies them,
// and conceal.go removes hidden jobs from what visible ones say about their needs. They use
// the definitions in the file, so the caller must first wait until it has the latest ones
// (Ingester.CatchUp in package ingest). Unreadable is the exception: its caller checks.
//
// # States
//
// Open, until Close. Full, if there is no disk space: Fold returns errors and
// LastError describes the problem, queries still work, and Fold continues as soon
// as there is space, which Prune can free (space.go). Damaged: the file is set aside (one of each kind is kept)
// and replaced by an empty one; Fold and Prune return ErrRebuilt once, and
// Offsets is empty.
//
// A single connection, protected by a lock, writes. Queries have their own
// connections, and each query sees one snapshot. Only one process can use the
// file.
//
// # Limits
//
//	runs, skips of a job   Options.KeepPerJob each, and Options.KeepFor
//	output of a run        TailBytes, for runs that did not succeed and the last 20 of a
//	                       job; up to twice as much until it is trimmed
//	definitions of a job   200; backfills 100
//	notes and attempts     the limits of package ledger
//	totals, deleted jobs   admin.ReportDays
//	everything else        Options.KeepFor; heartbeats as in the view of members
//	a page                 500 rows; a query searches at most 20,000 rows, or the output
//	                       of 500 runs, and its cursor continues from there
//	Stats, Calendar        MaxBuckets, MaxDays
//	a step of Prune        200 rows
//	in memory              cached data of 50,000 jobs; the Visibility of 64 scopes; 2,000 heartbeats
//
// The package has no Kafka client and starts no goroutines; package ingest passes
// records to it. It must never import kafka or higher layers.
package history
