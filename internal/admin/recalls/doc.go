// Package recalls lets a change wait until the runs that it should stop are back from their workers.
//
// Workers get runs ahead of their time. A pause, a cancellation or an edit therefore only takes effect once a scheduler has
// read it and the worker has given the run back. A Recall describes those runs, and a Set waits a few seconds for them and
// then warns.
package recalls
