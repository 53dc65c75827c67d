// Package verdicts says what has happened to each due time of a job in a period, as `belfry explain JOB` shows it. Unlike a
// list of runs, it also covers the due times that were skipped or have no record at all. It looks at no more than
// MaxDueTimes.
package verdicts
