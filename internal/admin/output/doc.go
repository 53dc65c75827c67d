// Package output reads, follows and deletes what the commands of runs have printed.
//
// Output is in a topic of each cluster, in chunks. If Kafka has deleted the first ones, a history may still have them.
// Deleting only hides the output (package auditlog).
package output
