// Package periods reads the times, dates and durations that people type, and shows which instants they stand for. Commands,
// the API and the pages all use it, so they accept the same forms. It does no I/O.
package periods
