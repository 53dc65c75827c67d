// Package status holds what the goroutines of a worker share without going through the loop. Each type is
// small, and says who writes it and who reads it. Of the worker's packages, it imports only incarnation and keeper.
package status
