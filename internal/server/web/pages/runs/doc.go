// Package runs has the lists of runs and dead letters, and the pages of a run and a chain.
//
// The history keeps only the tail of a log, so logPage searches it in Kafka. The log of a run that
// has not ended has a stream of its own (follow.go).
//
// It must never import another group of pages.
package runs
