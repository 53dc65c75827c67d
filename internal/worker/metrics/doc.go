// Package metrics declares the Prometheus metrics of a worker. It imports no other package of the worker.
package metrics
