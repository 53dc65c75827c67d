// Package workers assembles the workers of a process: the one of belfry worker, or one for each cluster in belfry up.
// What a worker does is in internal/worker.
//
//	parts.go        OpenParts watches the folder of secrets and --call-ca, before Kafka is there
//	executors.go    opens the executors, which all workers of a process share
//	launcher.go     Launcher starts one worker, with its metrics and its readiness
//	per_cluster.go  PerCluster gives each cluster of belfry up a worker, unless it has hosts
//	burst.go        BurstDetector tells the history when the workers need the processors
package workers
