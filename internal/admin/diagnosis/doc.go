// Package diagnosis says what keeps jobs from running or changing. Package status and
// `belfry doctor` gather the Facts, each from its own reader, and show the findings of Check.
//
// The package does no I/O. It must never import HTTP packages or the history.
package diagnosis
