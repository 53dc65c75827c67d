// Package calendar shows runs by time: the calendar, the timeline of the workers, and the load
// of the next day.
//
// It must never import another group of pages.
package calendar
