// Package forecast computes when jobs will be due. Thousands of jobs have few schedules, so it
// computes due times once for each Group of jobs that share them. Pending adds what no schedule
// foretells: timers, retries and backfills.
//
// It must never import a group of pages.
package forecast
