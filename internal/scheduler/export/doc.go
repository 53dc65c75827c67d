// Package export reads the states of all jobs out of an installation, for `belfry move`. It takes each shard over once, with
// the code that a scheduler uses, so it sees exactly what the next owner would. It sends no heartbeats, and must not import package membership.
package export
