// Package admin is the model that commands, the API and the pages share: what can be
// read and changed in an installation, with one set of types, filters and errors.
//
//	                  Reader   Inspector   Writer
//	Kafka             query    query       mutate
//	a server's file   history
//	a server's API    client   client      client
//
// The contract tests of this package feed the same records to all three and require
// the same answers. What only the history can answer, such as statistics and searches,
// is in package history.
//
// Results have the JSON names of the API and of "-o json". The package does no I/O of
// its own, and must never import its implementations.
//
// # One answer for all views
//
//   - RunSelection decides which runs are in a list. Backends only find the candidates.
//   - Health says whether a job is fine, and StartBy from when a run is late. status.Of builds the
//     status for every reader, and package diagnosis lists what keeps jobs from running.
//   - PhaseOf turns states into everyday words. Package explain has waits, advice and timelines.
//   - JobBuilder says when a job runs next and who has paused it. Backends only supply JobSources.
//   - ParseBound reads all times that people type, DueIn says what is due in a period, and a Selector
//     matches names, patterns and labels.
package admin
