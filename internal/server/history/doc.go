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
// # Packages
//
// This package opens, replaces and closes the file, and is the only one that others import.
//
//	schema   the tables and their migrations
//	model    what rows contain, and the rules that derive it
//	fold     writes records into the file
//	prune    removes what exceeds the limits
//	read     answers queries
//
// # States
//
// Open, until Close. Full, if there is no disk space: Fold returns errors and
// LastError describes the problem, queries still work, and Fold continues as soon
// as there is space, which Prune can free (fold/space.go). Damaged: the file is set aside (one of each kind is kept)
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
//	totals, deleted jobs   reports.KeptDays
//	everything else        Options.KeepFor; heartbeats as in the view of members
//	a page                 500 rows; a query searches at most 20,000 rows, or the output
//	                       of 500 runs, and its cursor continues from there
//	Stats, Calendar        MaxBuckets, MaxDays
//	a step of Prune        200 rows
//	in memory              the summaries of 20,000 jobs; the Visibility of 64 scopes; 2,000 heartbeats
//
// The package has no Kafka client and starts no goroutines; package ingest passes
// records to it. It must never import kafka or higher layers.
package history
