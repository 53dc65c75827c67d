// Package admin declares what can be read and changed in an installation. Commands, the API and the pages use these
// interfaces, and so share one set of types, filters and errors.
//
//	                  Reader    Inspector   Writer
//	Kafka             direct    direct      direct
//	a server's file   history
//	a server's API    client    client      client
//
// The contract tests of this package feed the same records to all three, and require the same answers. What only the history
// can answer, such as statistics and searches, is in package history.
//
// # The packages below it
//
// Each noun has a package with its types, its errors, and the code that reads and writes it in Kafka. Reading is a function
// that takes a *scan.Topics, such as tokens.Read. Writing is a method of a writer for one principal, such as tokens.Writer.
// The types have the JSON names of the API and of "-o json".
//
// ARCHITECTURE.md lists the packages, and docs/layers_test.go says which may import which.
//
// To follow a read, start in direct.Reader, and for a change in direct.Writers.As. Then read scan and change, on which all
// nouns build.
//
// # One answer for all views
//
//   - runs.Selection decides which runs are in a list. Backends only find the candidates.
//   - jobs.Builder says when a job runs next, who has paused it, and whether it is fine. Backends only supply jobs.Sources.
//   - status.Of builds the status for every reader, and package diagnosis lists what keeps jobs from running.
//   - Package waits says what a run waits for, package explain has advice and timelines, and package outcome says what has
//     come of an action.
//   - periods.ParseBound reads all times that people type, and a jobs.Selector matches names, patterns and labels.
package admin
