// Package dead lists, requeues and discards dead letters. A dead letter is about a run that has failed for good, a timer
// that was refused or deleted, or a record that could not be read.
//
// A letter is never changed. One about a run is closed by the events of its requeue or discard (marks.go), and any other by
// a further record in the topic of dead letters (ClosingOf).
package dead
