// Package metrics contains the metrics of a scheduler. The other packages update the counters and histograms.
// Most gauges are computed from package status at each scrape, which is the only part of the scheduler that it may import.
package metrics
