// Package adjustments pauses, holds, skips and mutes jobs, and undoes that. None of these changes a job's definition: each
// is a request to its shard.
//
//	writer.go      sends a request of each kind
//	holds.go       named holds, also of many jobs at once
//	keep_own.go    keeps a request about many jobs from weakening what was set for one
//	describe.go    says in the receipt what the request changes
//	unchanged.go   leaves a request that changes nothing out of the audit log
package adjustments
