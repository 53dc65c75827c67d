// Package recovery brings an installation to another place, or back after a loss.
//
//   - Backup and Restore save and rebuild the data folder of "belfry up", and Salvage repairs one.
//   - Move and MoveKafka hand the jobs over to another Kafka. They mark the old one passive, and
//     export.Drain takes its shards over until no worker holds a run.
//   - Recover starts from MirrorMaker's copy of a Kafka that is lost.
//
// Where nobody knows what has run, Reset ends the unfinished runs and records the period as a gap.
// A move and a recovery both end with the one transaction of Import.
//
// The package must not import app, worker or cli.
package recovery
