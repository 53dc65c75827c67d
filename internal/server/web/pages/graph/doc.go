// Package graph draws the dependencies around a job, and what became of their due times.
//
// It must never import another group of pages.
package graph
