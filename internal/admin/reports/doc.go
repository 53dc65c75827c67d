// Package reports has the request and the result of a report on how reliable jobs were, with its periods and its CSV. Only a
// history can compute one, so the package does no I/O.
package reports
