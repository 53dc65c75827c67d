package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/ports"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	hangingCalls = 1000
	// hangingGoal is how much memory they may cost a worker, in MB.
	hangingGoal = 100
	// hangingSpan is how long they hang before the memory is read.
	hangingSpan = 9 * time.Second
)

// calls measures the lateness of HTTP calls. The bare client reuses its connections.
func (b *bench) calls(ctx context.Context) error {
	return b.lateness(ctx, b.inUp, openService(&http.Transport{MaxIdleConnsPerHost: perSecond}))
}

// openService opens a receiver for calls, whose bare client uses transport.
func openService(transport *http.Transport) openReceiver {
	return func(_ context.Context, _ *installation, arrived func(time.Time)) (receiver, error) {
		service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if due, err := time.Parse(time.RFC3339, r.Header.Get("Belfry-Due")); err == nil {
				arrived(due)
			}
		}))
		client := &http.Client{Transport: transport}
		return receiver{
			action: job.Action{HTTP: &job.HTTP{URL: service.URL}},
			bare:   func(ctx context.Context, due time.Time) error { return bareCall(ctx, client, service.URL, due) },
			close:  service.Close,
		}, nil
	}
}

func bareCall(ctx context.Context, client *http.Client, url string, due time.Time) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	req.Header.Set("Belfry-Due", due.Format(time.RFC3339))
	answer, err := client.Do(req)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, answer.Body)
	return errors.Join(err, answer.Body.Close())
}

// hangingCalls measures by how much the resident set grows: that of this process with a
// bare client, and that of a worker from its idle size to its peak.
func (b *bench) hangingCalls(ctx context.Context) error {
	_, err := b.withoutBaseline().compare([]metric{
		{name: "bare growth MB"}, {name: "idle worker MB"}, {name: "growth MB", limit: hangingGoal},
	}, func(bin string) ([]float64, error) {
		bare, err := bareGrowth(ctx)
		if err != nil {
			return nil, fmt.Errorf("the bare client: %w", err)
		}
		idle, peak, err := b.hangWorker(ctx, bin)
		return []float64{float64(bare) / 1e6, float64(idle) / 1e6, float64(peak-idle) / 1e6}, err
	})
	return err
}

func bareGrowth(ctx context.Context) (int64, error) {
	service, err := newSilentService()
	if err != nil {
		return 0, err
	}
	var callers sync.WaitGroup
	defer callers.Wait()
	defer service.close()
	debug.FreeOSMemory()
	before, err := resident(os.Getpid())
	if err != nil {
		return 0, err
	}
	client := &http.Client{Transport: &http.Transport{}}
	for range hangingCalls {
		callers.Go(func() { _ = bareCall(ctx, client, service.url(), time.Now()) }) // it fails when the service closes
	}
	if err := service.await(ctx, time.Second); err != nil {
		return 0, err
	}
	after, err := resident(os.Getpid())
	return after - before, err
}

// hangWorker starts a worker in a process of its own, beside `belfry up`.
func (b *bench) hangWorker(ctx context.Context, bin string) (idle, peak int64, err error) {
	in, _, err := b.up(ctx, bin)
	if err != nil {
		return 0, 0, err
	}
	defer in.close()
	policy := filepath.Join(in.Dir, "policy.yaml")
	metrics, err := ports.Address()
	if err := errors.Join(err, os.WriteFile(policy, []byte("addresses: [127.0.0.1]\n"), 0o600)); err != nil {
		return 0, 0, err
	}
	sasl := in.kafka.SASL
	worker, err := in.Start("worker-1", "worker", "--cluster", "cluster-b", "--call-slots", fmt.Sprint(hangingCalls),
		"--policy", policy, "--metrics-addr", metrics, "--brokers", in.kafka.Brokers[0],
		"--sasl-mechanism", sasl.Mechanism, "--sasl-user", sasl.User, "--sasl-password-file", sasl.PasswordFile)
	if err != nil {
		return 0, 0, err
	}
	if err := awaitReady(ctx, worker, metrics); err != nil {
		return 0, 0, err
	}
	if idle, err = resident(worker.Pid()); err != nil {
		return 0, 0, err
	}
	service, err := newSilentService()
	if err != nil {
		return 0, 0, err
	}
	defer service.close()
	once := "@at " + time.Now().Add(lead).UTC().Format(time.RFC3339)
	if err := in.apply(ctx, hangingCalls, func(i int) job.Job {
		j := everySecond(i)
		j.Schedule, j.Seconds, j.Cluster, j.Action = once, false, "cluster-b", job.Action{HTTP: &job.HTTP{URL: service.url()}}
		return j.WithDefaults()
	}); err != nil {
		return 0, 0, err
	}
	if err := service.await(ctx, b.span(hangingSpan)); err != nil {
		return 0, 0, err
	}
	peak, err = peakResident(worker.Pid())
	return idle, peak, err
}

// silentService accepts hangingCalls connections and never answers.
type silentService struct {
	listener net.Listener
	conns    []net.Conn
	// full is closed when the service accepts no more.
	full chan struct{}
}

func newSilentService() (*silentService, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &silentService{listener: l, full: make(chan struct{})}
	go func() {
		defer close(s.full)
		for len(s.conns) < hangingCalls {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			s.conns = append(s.conns, conn)
		}
	}()
	return s, nil
}

func (s *silentService) url() string { return "http://" + s.listener.Addr().String() }

// await returns when all calls have hung for span.
func (s *silentService) await(ctx context.Context, span time.Duration) error {
	limit, cancel := context.WithTimeout(ctx, instantLimit)
	defer cancel()
	defer context.AfterFunc(limit, func() { _ = s.listener.Close() })()
	if <-s.full; len(s.conns) < hangingCalls {
		return fmt.Errorf("only %d of %d calls arrived", len(s.conns), hangingCalls)
	}
	return site.Wait(ctx, span)
}

func (s *silentService) close() {
	_ = s.listener.Close()
	<-s.full
	for _, conn := range s.conns {
		_ = conn.Close()
	}
}
