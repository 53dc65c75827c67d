package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

// patience limits the time until the server is ready and until a stream opens.
const patience = time.Minute

// logIn creates a token, which further requests use.
func (b *belfry) logIn(ctx context.Context, name string) error {
	token, err := b.Run(ctx, "token", "create", name, "--role", "admin")
	b.token = strings.TrimSpace(token)
	return err
}

// ask sends a request with the token over a new connection.
func (b *belfry) ask(ctx context.Context, path string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, b.url+path, nil)
	if err != nil {
		return nil, fmt.Errorf("asking for %s: %w", path, err)
	}
	r.Header.Set("Authorization", "Bearer "+b.token)
	answer, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(r)
	if err != nil {
		return nil, fmt.Errorf("asking for %s: %w", path, err)
	}
	return answer, nil
}

// open repeats a request until the answer is 200. A server that is starting or
// is busy answers with another status.
func (b *belfry) open(ctx context.Context, path string) (io.ReadCloser, error) {
	limit := time.After(patience)
	for {
		answer, err := b.ask(ctx, path)
		if err == nil && answer.StatusCode == http.StatusOK {
			return answer.Body, nil
		}
		if err == nil {
			_ = answer.Body.Close() // the request is repeated
			err = errors.New(answer.Status)
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-limit:
			return nil, fmt.Errorf("%s is not answered: %w", path, err)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// ready waits until the server has read all topics and knows the jobs.
func (b *belfry) ready(ctx context.Context) error {
	for _, path := range []string{"/readyz", "/api/v1/jobs/talk"} {
		body, err := b.open(ctx, path)
		if err != nil {
			return err
		}
		if err := body.Close(); err != nil {
			return fmt.Errorf("reading %s: %w", path, err)
		}
	}
	return nil
}

// measureListeners opens streams of changes and prints the memory of the server
// while a job runs every second.
func measureListeners(ctx context.Context, b *belfry, n int) error {
	before, err := b.memory()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	const perToken = 100 // the server limits the streams of one token
	for i := range n {
		if i%perToken == 0 {
			if err := b.logIn(ctx, fmt.Sprint("listener-", i)); err != nil {
				return err
			}
		}
		body, err := b.open(ctx, "/api/v1/events")
		if err != nil {
			return err
		}
		go func() {
			_, _ = io.Copy(io.Discard, body) // until the end of the measurement
		}()
	}
	select {
	case <-time.After(20 * time.Second):
	case <-ctx.Done():
		return ctx.Err()
	}
	after, err := b.memory()
	if err != nil {
		return err
	}
	fmt.Printf("memory of the server: %d MB, with %d listeners %d MB (goal 200 MB)\n", before>>10, n, after>>10)
	return nil
}

// memory returns the resident memory of the server, in KiB.
func (b *belfry) memory() (int, error) {
	for pid, name := range b.Names() {
		if name != "server" {
			continue
		}
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err != nil {
			return 0, fmt.Errorf("reading the server's memory: %w", err)
		}
		_, rest, _ := strings.Cut(string(status), "VmRSS:")
		var kib int
		_, err = fmt.Sscan(rest, &kib)
		return kib, err
	}
	return 0, errors.New("the server is not running")
}
