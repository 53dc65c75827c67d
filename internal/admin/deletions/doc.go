// Package deletions hides the output that users have deleted, and all excerpts of it.
//
// Kafka cannot remove single records. So the audit record of a deletion is the deletion, and every reader of output, runs,
// dead letters and notices must apply it with a Set. Package output writes that record.
package deletions
