// Package exporter serves metrics to Prometheus, and defines those that belong to no single package: the metrics of the process
// itself, of a server's requests, and of the jobs, locks, hosts and tokens of an installation.
package exporter
