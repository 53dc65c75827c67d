package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/test/harness/ports"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// Each kind of change is made changedJobs times among customerJobs, and may take goalChangeMillis at the median.
const customerJobs, changedJobs, goalChangeMillis = 50_000, 15, 50

// customerJob is the definition of a job whose call is never made, with the hour of its schedule.
const customerJob = `{"cluster":"cluster-a","schedule":"H %d 29 2 *","http":{"url":"https://shop.invalid/reports"}}`

// jobChange is a request about one job, as the Go client sends it.
type jobChange struct{ name, method, suffix, body string }

// oneChange measures what an application does that has a job for each customer.
func (b *bench) oneChange(ctx context.Context) error {
	address, err := ports.Address()
	if err != nil {
		return err
	}
	start := func(ctx context.Context, bin string) (*installation, error) {
		in, _, err := b.up(ctx, bin, "--http", address, "--api-rate", "100000")
		return in, err
	}
	changes := []jobChange{
		{"create", http.MethodPut, "", fmt.Sprintf(customerJob, 6)},
		{"reschedule", http.MethodPut, "", fmt.Sprintf(customerJob, 7)},
		{"read", http.MethodGet, "", ""},
		{"pause", http.MethodPost, "/pause", "{}"},
		{"resume", http.MethodPost, "/resume", ""},
		{"delete", http.MethodDelete, "", ""},
	}
	var metrics []metric
	for _, c := range changes {
		metrics = append(metrics, metric{name: c.name + " ms", limit: goalChangeMillis})
	}
	return b.inRounds(ctx, metrics, start, func(ctx context.Context, in *installation) (medians []float64, err error) {
		api, err := b.fillCustomers(ctx, in, address)
		for _, c := range changes {
			if err != nil {
				break
			}
			var median float64
			median, err = api.medianMillis(ctx, c)
			medians = append(medians, median)
		}
		return medians, err
	})
}

// fillCustomers writes the jobs, and waits until the server has them.
func (b *bench) fillCustomers(ctx context.Context, in *installation, address string) (jobAPI, error) {
	jobs := customerJobs
	if b.short {
		jobs /= 10
	}
	token, err := in.Run(ctx, "token", "create", "shop", "--role", "editor", "--cluster", "cluster-a", "--brokers", in.kafka.Brokers[0])
	if err != nil {
		return jobAPI{}, err
	}
	api := jobAPI{url: "http://" + address, token: strings.Fields(token)[0]}
	err = in.apply(ctx, jobs, customer)
	for began := time.Now(); err == nil; {
		errRead := api.send(ctx, fmt.Sprint("customer-", jobs-1), jobChange{method: http.MethodGet})
		if errRead == nil || time.Since(began) > readyLimit {
			return api, errors.Join(errRead, site.Wait(ctx, 3*lead))
		}
		err = site.Wait(ctx, time.Second)
	}
	return api, err
}

type jobAPI struct{ url, token string }

// medianMillis makes a change to changedJobs jobs, one after the other.
func (a jobAPI) medianMillis(ctx context.Context, c jobChange) (float64, error) {
	var took []float64
	for i := range changedJobs {
		began := time.Now()
		err := a.send(ctx, fmt.Sprint("new-", i), c)
		if err != nil {
			return 0, err
		}
		took = append(took, milliseconds(time.Since(began)))
	}
	slices.Sort(took)
	return took[changedJobs/2], nil
}

func (a jobAPI) send(ctx context.Context, name string, c jobChange) error {
	r, err := http.NewRequestWithContext(ctx, c.method, a.url+"/api/v1/jobs/"+name+c.suffix, strings.NewReader(c.body))
	if err != nil {
		return err
	}
	r.Header = http.Header{"Authorization": {"Bearer " + a.token}, "Content-Type": {"application/json"}}
	if c.method == http.MethodPut || c.method == http.MethodDelete {
		r.Header.Set("If-Match", "*")
	}
	response, err := new(http.Client).Do(r)
	if err != nil {
		return err
	}
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", c.method, r.URL.Path, response.Status, answer)
	}
	return errors.Join(err, response.Body.Close())
}
