// Package read answers queries from the history file. It must not import package fold.
//
// Every query answers for the principal in its context (access.Of), as if what is hidden
// from it did not exist. Visibility has the rules, visible.go applies them,
// and conceal.go removes hidden jobs from what visible ones say about their needs. They use
// the definitions in the file, so the caller must first wait until it has the latest ones
// (Ingester.CatchUp in package ingest). Unreadable is the exception: its caller checks.
package read
