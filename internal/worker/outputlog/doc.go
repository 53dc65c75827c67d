// Package outputlog is the queue in front of a process's log, for its own lines and for the output of runs. Nobody who
// hands it a line waits for the log's reader: what does not fit its queue is dropped and counted.
//
// It must not import package worker or an executor.
package outputlog
