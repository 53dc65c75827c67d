package main

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/ports"
)

const (
	deliveries, deliveryBytes = 100, 1_000_000
	// senderPatience is GitHub's.
	senderPatience = 10 * time.Second
	hooksFile      = "hooks:\n  push: {job: " + timerJob + ", scheme: token, secret_file: hook.secret, params: {reason: /reason}}\n"
)

// hooks measures the peak memory of `belfry up` while deliveries of many small objects arrive.
func (b *bench) hooks(ctx context.Context) error {
	file, secret := filepath.Join(b.dir, "hooks.yaml"), rand.Text()
	address, errAddress := ports.Address()
	errSecret := os.WriteFile(filepath.Join(b.dir, "hook.secret"), []byte(secret), 0o600)
	if err := errors.Join(errAddress, errSecret, os.WriteFile(file, []byte(hooksFile), 0o600)); err != nil {
		return err
	}
	metrics := []metric{{name: "peak MB", limit: 300}, {name: "not accepted"}, {name: "last answer s"}}
	_, err := b.compare(metrics, func(bin string) ([]float64, error) {
		in, p, err := b.up(ctx, bin, "--http", address, "--hooks", file)
		if err != nil {
			return nil, err
		}
		defer in.close()
		if _, err := in.fillTimers(ctx, job.Action{Command: []string{"true"}}, 1); err != nil {
			return nil, err
		}
		began := time.Now()
		accepted := deliverAll(ctx, "http://"+address+"/hooks/push", secret)
		took := time.Since(began)
		peak, err := peakResident(p.Pid())
		return []float64{float64(peak) / 1e6, float64(deliveries - accepted), took.Seconds()}, err
	})
	return err
}

// deliverAll sends the deliveries at once, and returns how many were accepted in time.
func deliverAll(ctx context.Context, url, secret string) int64 {
	const item = `{"id":1234567,"name":"a"},`
	body := `{"items":[` + strings.Repeat(item, deliveryBytes/len(item)) + `{}],"reason":"push"}`
	client := &http.Client{Timeout: senderPatience, Transport: &http.Transport{DisableKeepAlives: true}}
	var senders sync.WaitGroup
	var accepted atomic.Int64
	for i := range deliveries {
		senders.Go(func() {
			r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader(body))
			if err != nil {
				return
			}
			r.Header = http.Header{"Authorization": {"Bearer " + secret}, "Idempotency-Key": {strconv.Itoa(i)}}
			response, err := client.Do(r)
			if err != nil {
				return
			}
			_ = response.Body.Close()
			if response.StatusCode < http.StatusMultipleChoices {
				accepted.Add(1)
			}
		})
	}
	senders.Wait()
	return accepted.Load()
}
