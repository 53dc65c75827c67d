package run

import "strings"

// workerPrefix begins no name of a job.
const workerPrefix = "worker:"

// WorkerKey returns what stands for a worker where records have the name of a job. Like that name,
// it decides the shard, which remembers whether the worker is drained.
func WorkerKey(name string) string { return workerPrefix + name }

// WorkerOf is the reverse of WorkerKey. It returns false for the name of a job.
func WorkerOf(key string) (name string, ok bool) { return strings.CutPrefix(key, workerPrefix) }
