// Package query implements admin.Inspector by reading Belfry's topics.
//
// It reads from offset 0, or from the offset of an instant, up to the end that the
// topic has when the read begins. Lists of runs begin at that end, and go back only as far as
// they must (run_scan.go). It joins no consumer group and writes nothing.
// Errors other than those of package admin wrap Kafka's error, so kafka.Classify
// recognises them.
//
// Its limits are:
//
//   - Time. The caller's context ends every call. A read waits up to 3 s for
//     open transactions, and gives up after 30 s without any answer (package
//     kafka). Follow continues until the run has ended, and waits up to 2 s
//     more for the end of its output.
//   - Records. A call about one job reads the partitions of its shard; others
//     read all partitions. Events, output and requests are available for as
//     long as their topics keep them.
//   - Results. A list or an explanation has admin.MaxRunsPerJob runs of a job. An
//     explanation covers MaxDueTimes due times.
//   - Memory. A read decodes and keeps only what can be part of its answer. A
//     status keeps a sample of the jobs (job_sample.go). A server also limits how many run at a time (Budget).
//
// The package must never import the packages of schedulers and workers, app or
// the command line, and it never prints or logs.
package query
