// Package inbox carries inputs and questions from a worker's goroutines to its loop. The loop calls the other
// parts, and they answer through the inbox, so none of them imports the loop. It imports no other package of
// the worker.
package inbox
