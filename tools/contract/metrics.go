package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
	"github.com/belfry-cron/belfry/internal/worker/executor/drivers"
)

const metricsHead = `# Metrics

` + "`go run ./tools/contract`" + ` writes this page from the code, so do not edit it. Each role serves
` + "`/metrics`" + ` at the address in ` + "`--metrics-addr`" + `:

    belfry scheduler --metrics-addr :9391 …   curl -s localhost:9391/metrics
    belfry worker    --metrics-addr :9392 …   curl -s localhost:9392/metrics
    belfry server    --metrics-addr :9393 …   curl -s localhost:9393/metrics
    belfry up        --metrics-addr :9390 …   curl -s localhost:9390/metrics

- Counters start at zero for every label value that is known in advance.
- The only names chosen by users that appear in labels are those of clusters, and only of the first
  100 clusters. Schedulers also name the busiest job of a cluster that has no free slot.
- Histograms are classic and native at the same time. Alerts and dashboards use the classic ones.
  [prometheus.yml](../../deploy/prometheus/prometheus.yml) explains how to store both.
- If a run starts a second late or more, its ID is an exemplar (OpenMetrics).
- There are also the standard metrics ` + "`go_*`" + ` and ` + "`process_*`" + `.
- All metrics of a worker have the label ` + "`cluster`" + `.
- Ten scrapes are answered at the same time. Further ones get the status 503.

Each metric belongs to a signal: **traffic** (how much is done), **latency** (how long it takes),
**errors** (what fails) or **saturation** (how full it is). A **fact** is a property, such as a version.

`

// heads returns introductions for some parts of the page.
func heads() map[string]string {
	return map[string]string{"Kafka clients": clientsHead, "jobs": jobsHead}
}

const jobsHead = `These metrics have a series for each job, so scrape them separately and less often. They show at
most 5,000 jobs. ` + "`?job=NAME`" + ` and ` + "`?job=PREFIX*`" + ` select jobs and can be repeated, and ` + "`&cluster=NAME`" + `
selects a cluster:

    curl -s 'localhost:9390/metrics/jobs?job=nightly-*&cluster=cluster-a'

With this expression, the owner of a job can create an alert for a missing success:

    time() - belfry_job_last_success_timestamp_seconds > (belfry_job_success_within_seconds > 0)

`

const clientsHead = `These queries return the usual figures of Kafka clients:

| figure | query |
|---|---|
| requests a second | ` + "`rate(belfry_kafka_request_duration_e2e_seconds_count[5m])`" + ` |
| responses a second | the same, because a request is counted when its response was read |
| average and high-quantile request latency | ` + "`rate(…_e2e_seconds_sum[5m]) / rate(…_count[5m])`" + `, ` + "`histogram_quantile(0.99, rate(…_bucket[5m]))`" + ` |
| records consumed, fetch rate | ` + "`rate(belfry_kafka_fetch_records_total[5m])`" + `, ` + "`rate(belfry_kafka_fetch_batches_total[5m])`" + ` |
| outgoing bytes | ` + "`rate(belfry_kafka_write_bytes_total[5m])`" + ` |
| I/O wait | ` + "`rate(belfry_kafka_read_wait_seconds_sum[5m])`" + `, ` + "`rate(belfry_kafka_write_wait_seconds_sum[5m])`" + ` |
| failures | ` + "`rate(belfry_kafka_read_errors_total[5m])`" + `, ` + "`rate(belfry_kafka_write_errors_total[5m])`" + ` |
| connection errors | ` + "`rate(belfry_kafka_connect_errors_total[5m])`" + ` |

`

// metricsPage returns docs/reference/metrics.md.
func metricsPage(root string) (string, error) {
	parts, err := app.Metrics(drivers.All())
	if err != nil {
		return "", err
	}
	uses, err := usesOf(root)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	b.WriteString(metricsHead)
	for _, p := range parts {
		fmt.Fprintf(&b, "## %s\n\nShown by: %s", capital(p.Name), strings.Join(p.Roles, ", "))
		if p.Path != "/metrics" {
			fmt.Fprintf(&b, ", at `%s`", p.Path)
		}
		b.WriteString(".\n\n" + heads()[p.Name])
		b.WriteString("| metric | type | unit | labels | signal | meaning | alerts |\n|---|---|---|---|---|---|---|\n")
		for _, d := range p.Descs {
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s | %s | %s |\n",
				d.Name, d.Kind, d.Unit(), labels(d.Labels), d.Signal, d.Help, strings.Join(uses[d.Name], ", "))
		}
		b.WriteString("\n")
	}
	return strings.TrimSuffix(b.String(), "\n"), nil
}

func capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

// labels describes the labels of a metric, with their values if there are only
// a few.
func labels(all []metric.Label) string {
	var words []string
	for _, l := range all {
		switch {
		case len(l.Values) == 0:
			words = append(words, fmt.Sprintf("`%s` (at most %d)", l.Name, l.MaxValues))
		case len(l.Values) > 16:
			words = append(words, fmt.Sprintf("`%s` (%d: %s, …)", l.Name, len(l.Values), strings.Join(l.Values[:4], ", ")))
		default:
			words = append(words, fmt.Sprintf("`%s` (%s)", l.Name, strings.Join(l.Values, ", ")))
		}
	}
	return strings.Join(words, "; ")
}

// described returns the descriptions of all metrics by name.
func described() (map[string]metric.Desc, error) {
	parts, err := app.Metrics(drivers.All())
	if err != nil {
		return nil, err
	}
	all := map[string]metric.Desc{}
	for _, p := range parts {
		for _, d := range p.Descs {
			if _, twice := all[d.Name]; twice {
				return nil, fmt.Errorf("%s is made twice", d.Name)
			}
			all[d.Name] = d
		}
	}
	return all, nil
}

// bare removes the suffix of a histogram's series from a name.
func bare(name string, known map[string]metric.Desc) string {
	if _, ok := known[name]; ok {
		return name
	}
	for _, suffix := range []string{"_bucket", "_count", "_sum"} {
		if cut, ok := strings.CutSuffix(name, suffix); ok && known[cut].Kind == metric.KindHistogram {
			return cut
		}
	}
	return name
}

func addUse(uses map[string][]string, name, use string) {
	if !slices.Contains(uses[name], use) {
		uses[name] = append(uses[name], use)
	}
}
