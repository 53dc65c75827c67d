package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/telemetry/metric"
	"github.com/belfry-cron/belfry/internal/worker/executor/drivers"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// mostSeries is how many series a worker may show.
const mostSeries = 400

const jobs = `jobs:
  - name: tick
    cluster: cluster-a
    schedule: "@every 1s"
    command: ["true"]
    depends_on_past: true
`

// TestProcessesShowWhatThePageSays checks that a running process exposes each
// metric on the page, with its type and labels, and no other metric of Belfry.
func TestProcessesShowWhatThePageSays(t *testing.T) {
	known, err := described()
	require.NoError(t, err)
	s, listen, metrics := upSite(t)
	worker := site.FreeAddress(t)
	var shown, ofJobs map[string]*dto.MetricFamily
	await(t, metrics+"/metrics/jobs", &ofJobs, nothingMissing(t, "/metrics/jobs"))
	await(t, metrics+"/metrics", &shown, nothingMissing(t, "/metrics"))
	await(t, metrics+"/metrics", &shown, func(shown map[string]*dto.MetricFamily) string { return few(shown, 2) })
	maps.Copy(shown, ofJobs)
	for name, f := range shown {
		if !strings.HasPrefix(name, "belfry_") {
			continue
		}
		d, ok := known[name]
		require.True(t, ok, "%s is shown and not described", name)
		require.Equal(t, string(d.Kind), strings.ToLower(f.GetType().String()), name)
		for _, m := range f.GetMetric() {
			requireLabels(t, d, m)
		}
		require.LessOrEqual(t, len(f.GetMetric()), max(1, d.Series())*len(clustersOfUp()), name)
	}

	_, err = s.Start("w-1", "worker", "--brokers", listen, "--cluster", "cluster-a", "--metrics-addr", worker)
	require.NoError(t, err)
	await(t, worker+"/metrics", nil, func(shown map[string]*dto.MetricFamily) string { return few(shown, 1) })
	const scrapes = 100
	first, err := scrape(t.Context(), worker+"/metrics")
	require.NoError(t, err)
	last, best := first, time.Hour
	for range scrapes {
		began := time.Now()
		last, err = scrape(t.Context(), worker+"/metrics")
		require.NoError(t, err)
		best = min(best, time.Since(began))
	}
	cost := time.Duration((cpu(last) - cpu(first)) / scrapes * float64(time.Second))
	t.Logf("figure: a worker shows %d series, a scrape costs it %s of a processor, the fastest answer came after %s",
		count(last), cost.Round(time.Microsecond), best.Round(time.Microsecond))
	require.LessOrEqual(t, count(last), mostSeries)
}

// TestJobsAreShownByName checks that a scrape gets the jobs that it asks for.
func TestJobsAreShownByName(t *testing.T) {
	metrics := up(t)
	await(t, metrics+"/metrics/jobs", nil, nothingMissing(t, "/metrics/jobs"))
	for query, jobs := range map[string]int{
		"": 1, "?job=tick": 1, "?job=ti*": 1, "?job=other&job=tick&job=t*": 1, "?cluster=cluster-a": 1,
		"?job=ti": 0, "?job=ick*": 0, "?job=other": 0, "?cluster=cluster-b": 0,
	} {
		shown, err := scrape(t.Context(), metrics+"/metrics/jobs"+query)
		require.NoError(t, err)
		require.Len(t, shown["belfry_job_paused"].GetMetric(), jobs, query)
	}
}

// clustersOfUp returns the clusters for which `belfry up` starts a worker by
// default.
func clustersOfUp() []string { return []string{"cluster-a", "cluster-b"} }

func requireLabels(t *testing.T, d metric.Desc, m *dto.Metric) {
	t.Helper()
	allowed := map[string]metric.Label{"cluster": metric.AtMost("cluster", 1)} // a worker's own
	for _, l := range d.Labels {
		allowed[l.Name] = l
	}
	for _, l := range m.GetLabel() {
		a, ok := allowed[l.GetName()]
		require.True(t, ok, "%s has an undescribed label %s", d.Name, l.GetName())
		if len(a.Values) > 0 {
			require.Contains(t, a.Values, l.GetValue(), "label %s of %s", l.GetName(), d.Name)
		}
	}
}

// nothingMissing returns a function that lists the metrics on the page that a
// path of "belfry up" does not expose.
func nothingMissing(t *testing.T, path string) func(map[string]*dto.MetricFamily) string {
	t.Helper()
	parts, err := app.Metrics(drivers.All())
	require.NoError(t, err)
	return func(shown map[string]*dto.MetricFamily) string {
		var names []string
		for _, p := range parts {
			for _, d := range p.Descs {
				if p.Path == path && slices.Contains(p.Roles, "up") && shown[d.Name] == nil {
					names = append(names, d.Name)
				}
			}
		}
		if len(names) == 0 {
			return ""
		}
		return fmt.Sprintf("not shown: %v", names)
	}
}

// few returns a message if fewer runs than expected were started.
func few(shown map[string]*dto.MetricFamily, want float64) string {
	if n := started(shown); n < want {
		return fmt.Sprintf("%.0f runs were started", n)
	}
	return ""
}

// started returns how many runs the workers of the process have started.
func started(shown map[string]*dto.MetricFamily) (n float64) {
	for _, m := range shown["belfry_worker_starts_total"].GetMetric() {
		n += m.GetCounter().GetValue()
	}
	return n
}

// cpu returns the processor time of the process in seconds.
func cpu(shown map[string]*dto.MetricFamily) float64 {
	return shown["process_cpu_seconds_total"].GetMetric()[0].GetCounter().GetValue()
}

// count returns the number of series in a scrape, including those of
// histograms.
func count(families map[string]*dto.MetricFamily) (n int) {
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if h := m.GetHistogram(); h != nil {
				n += len(h.GetBucket()) + 2
				continue
			}
			n++
		}
	}
	return n
}

// await scrapes until wrong returns an empty text. It stores the last scrape in
// into.
func await(t *testing.T, link string, into *map[string]*dto.MetricFamily, wrong func(map[string]*dto.MetricFamily) string) {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for {
		shown, err := scrape(t.Context(), link)
		why := wrong(shown)
		if err == nil && why == "" {
			if into != nil {
				*into = shown
			}
			return
		}
		require.True(t, time.Now().Before(deadline), "%s: %v %s", link, err, why)
		select {
		case <-t.Context().Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// up starts `belfry up` with a job and returns the address of its metrics.
func up(t *testing.T) (metrics string) {
	t.Helper()
	_, _, metrics = upSite(t)
	return metrics
}

func upSite(t *testing.T) (s *site.Site, listen, metrics string) {
	t.Helper()
	dir := t.TempDir()
	bin, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	s = &site.Site{Bin: bin, Dir: dir, Env: append(os.Environ(), "BELFRY_LOG_FORMAT=json", "TMPDIR="+dir, "XDG_CONFIG_HOME="+dir)}
	t.Cleanup(s.Stop)
	file, targets := filepath.Join(dir, "jobs.yaml"), filepath.Join(dir, "notices.yaml")
	require.NoError(t, os.WriteFile(file, []byte(jobs), 0o600))
	require.NoError(t, os.WriteFile(targets, []byte("targets: {ops: {kind: webhook, url: 'https://ops.example.org'}}\n"), 0o600))
	listen, metrics = site.FreeAddress(t), site.FreeAddress(t)
	_, err = s.Up("--listen", listen, "--dir", filepath.Join(dir, "data"), "--jobs", file, "--metrics-addr", metrics,
		"--http", "127.0.0.1:0", "--notices", targets)
	require.NoError(t, err)
	return s, listen, metrics
}

// body returns the answer to a scrape.
func body(t *testing.T, link string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+link, nil)
	require.NoError(t, err)
	response, err := new(http.Client).Do(request)
	require.NoError(t, err)
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return string(text)
}

func scrape(ctx context.Context, link string) (map[string]*dto.MetricFamily, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+link, nil)
	if err != nil {
		return nil, err
	}
	response, err := new(http.Client).Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	return parser.TextToMetricFamilies(response.Body)
}
