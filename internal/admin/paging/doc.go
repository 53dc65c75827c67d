// Package paging cuts lists that are sorted by time into pages. A cursor means the same in every backend, so a client can
// continue with another server.
package paging
