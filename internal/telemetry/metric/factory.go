package metric

import (
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Settings of native histograms: the growth factor between buckets, their
// maximum number, and how often a histogram that exceeds it can be reset.
const (
	nativeFactor   = 1.1
	nativeBuckets  = 100
	nativeMinReset = time.Hour
)

// Factory creates and registers metrics, and keeps their descriptions.
type Factory struct {
	reg   prometheus.Registerer
	descs []Desc
}

// NewFactory returns a Maker that registers with reg.
func NewFactory(reg prometheus.Registerer) *Factory { return &Factory{reg: reg} }

// Descs returns the descriptions of all metrics, in the order of their
// creation.
func (m *Factory) Descs() []Desc { return m.descs }

// Counter creates a counter.
func (m *Factory) Counter(s Signal, name, help string) prometheus.Counter {
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	m.add(c, Desc{Name: name, Help: help, Kind: KindCounter, Signal: s})
	return c
}

// Counters creates a counter with labels. If all label values are known, every
// combination starts at zero.
func (m *Factory) Counters(s Signal, name, help string, labels ...Label) *prometheus.CounterVec {
	c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, names(labels))
	Zero(c, labels...)
	m.add(c, Desc{Name: name, Help: help, Kind: KindCounter, Signal: s, Labels: labels})
	return c
}

// Gauge creates a gauge.
func (m *Factory) Gauge(s Signal, name, help string) prometheus.Gauge {
	g := prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	m.add(g, Desc{Name: name, Help: help, Kind: KindGauge, Signal: s})
	return g
}

// Gauges creates a gauge with labels.
func (m *Factory) Gauges(s Signal, name, help string, labels ...Label) *prometheus.GaugeVec {
	g := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, names(labels))
	m.add(g, Desc{Name: name, Help: help, Kind: KindGauge, Signal: s, Labels: labels})
	return g
}

// GaugeFunc creates a gauge that calls value at each scrape. value must not
// block.
func (m *Factory) GaugeFunc(s Signal, name, help string, value func() float64) {
	g := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
	m.add(g, Desc{Name: name, Help: help, Kind: KindGauge, Signal: s})
}

// TimeFunc is like GaugeFunc for a time, which it shows in seconds since 1970. The zero time is 0.
func (m *Factory) TimeFunc(s Signal, name, help string, value func() time.Time) {
	m.GaugeFunc(s, name, help, func() float64 {
		if t := value(); !t.IsZero() {
			return float64(t.UnixNano()) / 1e9
		}
		return 0
	})
}

// GaugesFunc creates a gauge with one label that calls values at each scrape.
// values must not block.
func (m *Factory) GaugesFunc(s Signal, name, help string, label Label, values func() map[string]float64) {
	m.add(&gaugeVecFunc{
		desc:  prometheus.NewDesc(name, help, []string{label.Name}, nil),
		known: label.Values, values: values,
	}, Desc{Name: name, Help: help, Kind: KindGauge, Signal: s, Labels: []Label{label}})
}

// CounterFunc creates a counter that calls value at each scrape. value must not
// block.
func (m *Factory) CounterFunc(s Signal, name, help string, value func() float64) {
	c := prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, value)
	m.add(c, Desc{Name: name, Help: help, Kind: KindCounter, Signal: s})
}

// Histogram creates a histogram with the given classic buckets and with native
// buckets.
func (m *Factory) Histogram(s Signal, name, help string, buckets []float64) prometheus.Histogram {
	h := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: name, Help: help, Buckets: buckets,
		NativeHistogramBucketFactor: nativeFactor, NativeHistogramMaxBucketNumber: nativeBuckets,
		NativeHistogramMinResetDuration: nativeMinReset,
		NativeHistogramMaxExemplars:     -1, // those of the classic buckets serve both, and cost less
	})
	m.add(h, Desc{Name: name, Help: help, Kind: KindHistogram, Signal: s, buckets: len(buckets) + 3})
	return h
}

// Register registers a collector of another package, with descriptions of its
// metrics.
func (m *Factory) Register(c prometheus.Collector, descs ...Desc) {
	m.reg.MustRegister(c)
	m.descs = append(m.descs, descs...)
}

func (m *Factory) add(c prometheus.Collector, d Desc) {
	for _, l := range d.Labels {
		if l.maxValues() == 0 {
			panic(fmt.Sprintf("label %s of %s has no bound", l.Name, d.Name))
		}
	}
	m.Register(c, d)
}

// Zero creates a series for every combination of known label values. It does
// nothing if a label has unknown values.
func Zero(c *prometheus.CounterVec, labels ...Label) {
	combinations := [][]string{nil}
	for _, l := range labels {
		var longer [][]string
		for _, c := range combinations {
			for _, v := range l.Values {
				longer = append(longer, append(slices.Clip(c), v))
			}
		}
		combinations = longer
	}
	for _, values := range combinations {
		c.WithLabelValues(values...)
	}
}

func names(labels []Label) []string {
	var all []string
	for _, l := range labels {
		all = append(all, l.Name)
	}
	return all
}

// gaugeVecFunc is a gauge that computes its values at each scrape.
type gaugeVecFunc struct {
	desc   *prometheus.Desc
	known  []string
	values func() map[string]float64
}

// Describe implements prometheus.Collector.
func (a *gaugeVecFunc) Describe(descs chan<- *prometheus.Desc) { descs <- a.desc }

// Collect implements prometheus.Collector.
func (a *gaugeVecFunc) Collect(metrics chan<- prometheus.Metric) {
	values := a.values()
	for _, known := range a.known {
		if _, ok := values[known]; !ok {
			metrics <- prometheus.MustNewConstMetric(a.desc, prometheus.GaugeValue, 0, known)
		}
	}
	for label, value := range values {
		metrics <- prometheus.MustNewConstMetric(a.desc, prometheus.GaugeValue, value, label)
	}
}
