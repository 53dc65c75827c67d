// Package runs finds runs: one by its ID, or a list by a filter. Package requests cancels and repeats them.
//
//	filter.go, selection.go   decide which runs are in a list, for every backend
//	source.go                 reads runs from Kafka's events
//	scan.go                   reads a list backwards from the last event, only as far as it must
//	history.go                adds the runs that Kafka has deleted, from a server's history
//	finder.go                 looks up the run of a change
//
// Kafka has runs for as long as the events topic keeps them. A list has at most MaxPerJob runs of a job.
package runs
