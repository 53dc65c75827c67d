// Package backfills is the layer of a shard that runs the due times of past periods, alone or in a chain of jobs.
//
// The state of a job only contains how far a backfill has come. Only a few of its runs are unfinished at a time, so a
// year of hourly runs needs no more room than a day. Scheduled runs have priority.
package backfills
