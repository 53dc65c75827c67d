package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/ports"
)

// apiSets are set one by one, by apiSenders at a time. Then apiReads keys are read, and deadTimers requeued.
const apiSets, apiSenders, apiReads, deadTimers = 10_000, 200, 200, 5000

// timersByAPI measures what an application and an operator do with timerSets pending timers.
func (b *bench) timersByAPI(ctx context.Context) error {
	address, err := ports.Address()
	if err != nil {
		return err
	}
	start := func(ctx context.Context, bin string) (*installation, error) {
		in, _, err := b.up(ctx, bin, "--http", address, "--api-rate", "100000")
		return in, err
	}
	metrics := []metric{{name: "µs/set", limit: 1000}, {name: "first read ms"}, {name: "p99 read ms", limit: 20}, {name: "requeue s", limit: 10}}
	return b.withoutBaseline().inRounds(ctx, metrics, start, func(ctx context.Context, in *installation) ([]float64, error) {
		in.Env = append(in.Env, "BELFRY_BROKERS="+in.kafka.Brokers[0])
		token, errToken := in.Run(ctx, "token", "create", "shop", "--timers", timerJob)
		_, err := in.fillTimers(ctx, job.Action{Command: []string{"false"}}, timerSets)
		if err := errors.Join(errToken, err); err != nil {
			return nil, err
		}
		api := timerAPI{"http://" + address, strings.Fields(token)[0], &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: apiSenders}}}
		defer api.client.CloseIdleConnections()
		set, errSet := api.setMany(ctx)
		first, p99, errRead := api.readMany(ctx)
		requeue, err := in.requeueTimers(ctx, deadTimers)
		return []float64{set, first, p99, requeue}, errors.Join(errSet, errRead, err)
	})
}

type timerAPI struct {
	url, token string
	client     *http.Client
}

// do sends a request about a key, and fails unless its timer is then pending.
func (a timerAPI) do(ctx context.Context, method, key, body string) error {
	r, err := http.NewRequestWithContext(ctx, method, a.url+"/api/v1/jobs/"+timerJob+"/timers/"+key, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header = http.Header{"Authorization": {"Bearer " + a.token}, "Content-Type": {"application/json"}}
	response, err := a.client.Do(r)
	if err != nil {
		return err
	}
	answer, err := io.ReadAll(response.Body)
	if err == nil && !bytes.Contains(answer, []byte(`"pending"`)) {
		err = fmt.Errorf("%s %s: %s", method, key, answer)
	}
	return errors.Join(err, response.Body.Close())
}

// setMany returns the microseconds from one set to the next.
func (a timerAPI) setMany(ctx context.Context) (float64, error) {
	var senders sync.WaitGroup
	began, errs := time.Now(), make([]error, apiSenders)
	for sender := range apiSenders {
		senders.Go(func() {
			for i := sender; i < apiSets && errs[sender] == nil; i += apiSenders {
				errs[sender] = a.do(ctx, http.MethodPut, fmt.Sprint("api-", i), `{"in":"1d"}`)
			}
		})
	}
	senders.Wait()
	return 1000 * milliseconds(time.Since(began)) / apiSets, cmp.Or(errs...)
}

// readMany returns milliseconds. Each key was just set, so that the server's copy has to catch up.
func (a timerAPI) readMany(ctx context.Context) (first, p99 float64, err error) {
	took := make([]float64, apiReads)
	for i := 0; i < apiReads && err == nil; i++ {
		key := fmt.Sprint("read-", i)
		err = a.do(ctx, http.MethodPut, key, `{"in":"1d"}`)
		began := time.Now()
		err = errors.Join(err, a.do(ctx, http.MethodGet, key, ""))
		took[i] = milliseconds(time.Since(began))
	}
	slices.Sort(took[1:])
	return took[0], took[apiReads*99/100], err
}
