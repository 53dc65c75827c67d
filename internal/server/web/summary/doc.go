// Package summary describes a job, a run, a dead letter or a notice in a few fields, for the
// lists of several groups of pages.
//
// It must never import a group of pages.
package summary
