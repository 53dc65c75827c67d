package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const idleSpan = time.Minute

func (b *bench) idleInUp(ctx context.Context) error    { return b.idle(ctx, b.inUp) }
func (b *bench) idleOnKafka(ctx context.Context) error { return b.idle(ctx, b.schedulerOnKafka) }

// idle measures a worker and its keeper after their first run. Meanwhile, a bare client in this process sends
// and receives a record as often as the worker sends a heartbeat. The two processes share the pages
// of their program, which "MB" counts once and "MB in ps" twice. The kernel can drop those pages, unlike "private MB".
func (b *bench) idle(ctx context.Context, start starter) error {
	metrics := []metric{{name: "bare CPU %"}, {name: "CPU %", limit: 0.5}, {name: "MB", limit: 50}, {name: "MB in ps"}, {name: "private MB"}}
	return b.inRounds(ctx, metrics, start, b.idleRound)
}

func (b *bench) idleRound(ctx context.Context, in *installation) ([]float64, error) {
	workers, err := in.startHosts(ctx, 1)
	if err != nil {
		return nil, err
	}
	if _, err := in.runOnce(ctx, 1, func(j *job.Job) { j.RunsOn = map[string]string{"role": "host"} }); err != nil {
		return nil, err
	}
	echo, err := in.newEcho(ctx)
	if err != nil {
		return nil, err
	}
	defer echo.Close()
	pid, began := workers[0].Pid(), time.Now()
	_, before := cpuOf(pid)
	bareBefore, _ := cpuOf(os.Getpid())
	for time.Since(began) < b.span(idleSpan) {
		if err := errors.Join(echo.roundTrip(ctx), site.Wait(ctx, member.WorkerEvery)); err != nil {
			return nil, err
		}
	}
	bareAfter, _ := cpuOf(os.Getpid())
	_, after := cpuOf(pid)
	percent := func(d time.Duration) float64 { return 100 * d.Seconds() / time.Since(began).Seconds() }
	once, err1 := resident(pid)
	private, err2 := memoryOf(pid, "RssAnon:")
	twice, err := once, errors.Join(err1, err2)
	for _, child := range childrenOf(pid) {
		own, err1 := memoryOf(child, "RssAnon:")
		all, err2 := resident(child)
		once, twice, private, err = once+own, twice+all, private+own, errors.Join(err, err1, err2)
	}
	if err == nil && once == twice {
		err = errors.New("the worker has no keeper")
	}
	return []float64{percent(bareAfter - bareBefore), percent(after - before), float64(once) / 1e6, float64(twice) / 1e6, float64(private) / 1e6}, err
}

// idleRequests counts the requests that processes without jobs send to Kafka, by their own metrics.
func (b *bench) idleRequests(ctx context.Context) error {
	metrics := []metric{{name: "scheduler"}, {name: "worker"}, {name: "server"}, {name: "requests/s", limit: 35}}
	start := func(ctx context.Context, bin string) (*installation, error) {
		in, err := b.onKafka(ctx)
		if err == nil {
			in.Bin = bin
		}
		return in, err
	}
	return b.inRounds(ctx, metrics, start, b.idleRequestsRound)
}

func (b *bench) idleRequestsRound(ctx context.Context, in *installation) ([]float64, error) {
	var addresses []string
	for _, args := range [][]string{
		{"scheduler", "--clusters", "cluster-a"},
		{"worker", "--cluster", "cluster-a"},
		{"server", "--http", "127.0.0.1:0", "--data", in.data()},
	} {
		_, address, err := in.startReady(ctx, args[0]+"-1", args...)
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, address)
	}
	if err := site.Wait(ctx, idleSpan/3); err != nil {
		return nil, err
	}
	span := b.span(idleSpan)
	before, errBefore := requestsOf(ctx, addresses)
	errWait := site.Wait(ctx, span)
	after, errAfter := requestsOf(ctx, addresses)
	if err := errors.Join(errBefore, errWait, errAfter); err != nil {
		return nil, err
	}
	var rates []float64
	var total float64
	for i := range addresses {
		rate := (after[i] - before[i]) / span.Seconds()
		rates, total = append(rates, rate), total+rate
	}
	return append(rates, total), nil
}

// requestsOf returns how many requests the processes with these addresses of metrics have sent.
func requestsOf(ctx context.Context, addresses []string) (counts []float64, err error) {
	for _, address := range addresses {
		count, err := scrape(ctx, address, "belfry_kafka_request_duration_e2e_seconds_count")
		if err != nil {
			return nil, err
		}
		counts = append(counts, count)
	}
	return counts, nil
}

// scrape returns the sum of all series of a metric.
func scrape(ctx context.Context, address, name string) (sum float64, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/metrics", nil)
	if err != nil {
		return 0, err
	}
	answer, err := new(http.Client).Do(req)
	if err != nil {
		return 0, err
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	for _, series := range regexp.MustCompile(`(?m)^`+name+`\b.* (\S+)$`).FindAllStringSubmatch(string(body), -1) {
		value, errValue := strconv.ParseFloat(series[1], 64)
		sum, err = sum+value, errors.Join(err, errValue)
	}
	return sum, err
}
