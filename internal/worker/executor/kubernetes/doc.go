// Package kubernetes carries out an attempt as a Kubernetes Job, copied from the template of a
// suspended CronJob.
//
// The Job's name follows from the run and the attempt, so the API server refuses a second one, and
// a worker that takes over adopts the first. Everything that such a worker must know is in the Job:
// Kubernetes enforces the timeout, and a Job that is stopped says why. It is deleted when Kafka has
// its outcome (Release), or else by its TTL.
//
// Of client-go the package uses only configuration and authentication. The typed packages would
// make every process of Belfry larger, and would drop fields of a template that they do not know.
//
// The package must never import Kafka or the worker.
package kubernetes
