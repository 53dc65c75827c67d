// Package dates has days without a time zone, ranges of them, and the recurrence rules of
// iCalendar. Calendars are made of these. The package is pure, and knows nothing of jobs.
package dates
