package scheduler

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
)

// busiestCollector names the job that fills the slots of a cluster. It does so only while no
// slot is free, because each new name costs Prometheus a series.
type busiestCollector struct {
	s    *scheduler
	desc *prometheus.Desc
}

func (s *scheduler) registerBusiest() {
	d := metric.Desc{
		Name: "belfry_scheduler_busiest_job_slots", Kind: metric.KindGauge, Signal: metric.Saturation,
		Help:   "Slots for first attempts of the job that takes the most, among the owned shards. While the cluster has a free slot, it is 0 and the name is empty.",
		Labels: []metric.Label{metric.AtMost("cluster", maxClusters+1), metric.AtMost("name", 1)},
	}
	s.metrics.maker.Register(&busiestCollector{s, prometheus.NewDesc(d.Name, d.Help, []string{"cluster", "name"}, nil)}, d)
}

// Describe implements prometheus.Collector.
func (c *busiestCollector) Describe(out chan<- *prometheus.Desc) { out <- c.desc }

// Collect implements prometheus.Collector.
func (c *busiestCollector) Collect(out chan<- prometheus.Metric) {
	all, rooms := map[string]shard.Busiest{}, c.s.latestCapacity()
	for cluster := range rooms {
		all[c.s.metrics.clusters.label(cluster)] = shard.Busiest{}
	}
	for _, l := range c.s.ownLoops() {
		of := l.status.busiest.Load()
		if of == nil {
			continue
		}
		for cluster, b := range *of {
			if rooms[cluster].free == 0 {
				label := c.s.metrics.clusters.label(cluster)
				all[label] = all[label].Max(b)
			}
		}
	}
	for cluster, b := range all {
		out <- prometheus.MustNewConstMetric(c.desc, prometheus.GaugeValue, float64(b.Slots), cluster, b.Job)
	}
}
