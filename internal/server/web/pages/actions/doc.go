// Package actions runs, pauses and otherwise changes jobs, runs and workers. An Action needs at
// most a confirmation, and is posted to /act. Changes with more input, such as a backfill, have a
// form under /ask. Each form is a page of its own, which the script shows in a dialog.
//
// It must never import another group of pages.
package actions
