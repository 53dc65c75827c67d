// Package jobs has the list of jobs, the page of a job, its timers, and the search of the palette.
//
// It must never import another group of pages.
package jobs
