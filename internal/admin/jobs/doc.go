// Package jobs reads jobs: their definitions, when they run next, who has paused them, and whether they are fine. Package
// edits changes definitions, and package adjustments pauses jobs.
//
//	status.go, state.go   JobStatus and JobState, the answers about a job
//	builder.go            makes those from a definition and a state, for every backend
//	selector.go           selects jobs by names, patterns and labels
//	definitions.go        reads definitions from Kafka
//	list.go, scan.go      read many jobs with their states, one at a time
//	read_one.go           reads one job with its state
//	sample.go             reads all jobs for a status, and keeps only a few
//	finder.go             looks up the job of a change, and checks the principal's scope
//
// A decoded definition takes five times the memory of its record, so reads decode as late and as little as they can. They
// ignore unreadable records, which applying the job again repairs.
package jobs
