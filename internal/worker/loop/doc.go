// Package loop is the one goroutine of a worker that calls claim.State. It hands the state's effects to
// running, reporting and heartbeats, and hears from all parts through the inbox. Only package worker may
// import it.
package loop
