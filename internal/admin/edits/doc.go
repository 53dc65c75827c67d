// Package edits changes the definitions of jobs, and says beforehand what a change would do. No other code writes
// definitions, except to copy them to another Kafka.
//
//	diff.go               compares job files with the stored jobs
//	apply.go, write.go    write a set of jobs
//	put.go                edits or deletes one job
//	plan.go, review.go    show the effects of a set without writing it
//	override.go           keeps a watched folder from undoing an edit
//
// Most other files each compute one kind of warning.
//
// PutJob and DeleteJob write a job and its audit record in a transaction. All editors of a shard share a transactional ID,
// so a later editor fences an earlier one. If several people edit the same version of a job, exactly one of them succeeds.
// Apply overwrites earlier edits, and uses no transaction.
//
// A named set is only a form of a job's source (job.SetFolder).
package edits
